package durablefs

import (
	"errors"
	"syscall"
)

// RefusesDirect reports whether err rejects direct I/O or its alignment, rather than the operation itself.
func RefusesDirect(err error) bool {
	return errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported)
}
