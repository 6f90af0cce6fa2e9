//go:build !linux || portable

package directbuffer

import "golang.org/x/sys/unix"

// adviseHuge changes nothing: only Linux has transparent huge pages.
const adviseHuge = unix.MADV_NORMAL
