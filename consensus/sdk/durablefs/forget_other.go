//go:build !linux || portable

package durablefs

import "os"

// Forget does nothing: only Linux is known to keep pages that it has failed to write.
func Forget(*os.File, int64, int64) error { return nil }
