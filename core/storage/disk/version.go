package disk

import (
	"errors"
	"fmt"
)

// ErrDamaged is wrapped by every error about a file that was durable and is now unusable. Retrying
// does not help.
var ErrDamaged = errors.New("damaged file")

// VersionError is returned for a file whose format this version of Quorate does not know. Its
// content is intact, so it must not be treated as damaged.
type VersionError struct {
	File    string
	Version int // version found in the file
	Newest  int // newest supported version
}

func (e *VersionError) Error() string {
	return fmt.Sprintf("%s has format version %d, and this version of quorate reads up to version %d: start this node with the newer version of quorate that wrote it", e.File, e.Version, e.Newest)
}
