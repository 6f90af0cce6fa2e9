//go:build !portable

package hugepage

import "golang.org/x/sys/unix"

const adviseHuge = unix.MADV_HUGEPAGE
