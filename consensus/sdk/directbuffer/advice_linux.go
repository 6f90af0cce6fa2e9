//go:build !portable

package directbuffer

import "golang.org/x/sys/unix"

const adviseHuge = unix.MADV_HUGEPAGE
