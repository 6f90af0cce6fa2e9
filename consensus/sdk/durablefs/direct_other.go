//go:build !linux || portable

package durablefs

import "os"

// ReopenDirect always fails: only Linux gets direct writes.
func ReopenDirect(*os.File) (direct *os.File, ok bool) { return nil, false }
