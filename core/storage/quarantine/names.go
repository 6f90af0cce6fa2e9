package quarantine

import (
	"crypto/rand"
	"encoding/hex"
	"regexp"
	"strconv"
	"strings"
)

const (
	// copySuffix ends the names of copied ranges and files. They are not named like whole partitions, which a restore
	// may bring back.
	copySuffix = "-aside"
	// unfinishedSuffix follows the name of a copy that is being written, or of an entry that is being removed.
	unfinishedSuffix = ".tmp"
	// maxLabel keeps a name, with its tag and suffixes, within the file system's 255 bytes.
	maxLabel = 220
	// backendsDir holds the logs of the consensus backends.
	backendsDir = "consensus"
)

var (
	copyPattern    = regexp.MustCompile(`^([^/]+)\.[0-9a-f]{16}-aside$`)
	strayPattern   = regexp.MustCompile(`^([^/]+)\.[0-9a-f]{32}-stray$`)
	backendPattern = regexp.MustCompile(`^consensus/(?:[^/]+@topics/)?[^/]+\.before-(\d{18,19})$`)
)

// copyName returns a unique name for a copy.
func copyName(o Origin) string {
	var tag [8]byte
	_, _ = rand.Read(tag[:]) // never fails (crypto/rand)
	return copyPrefix(o) + hex.EncodeToString(tag[:]) + copySuffix
}

func copyPrefix(o Origin) string {
	label := o.String()
	return label[:min(len(label), maxLabel)] + "."
}

// isCopyOf reports whether copyName may have returned name for o.
func isCopyOf(o Origin, name string) bool {
	return strings.HasSuffix(name, copySuffix) && strings.HasPrefix(name, copyPrefix(o))
}

// isEntry reports whether a path in the data directory has the name of an entry. No such path leaves the directory.
func isEntry(name string) bool {
	switch { // spares the patterns the names of all the partitions
	case strings.HasSuffix(name, copySuffix):
		return copyPattern.MatchString(name)
	case strings.HasSuffix(name, "-stray"):
		return strayPattern.MatchString(name)
	}
	return backendPattern.MatchString(name)
}

// ParsePartition splits the name of a partition's directory, such as "orders-3". The topic may have dashes of its own.
func ParsePartition(name string) (topic string, partition int32, ok bool) {
	at := strings.LastIndexByte(name, '-')
	if at <= 0 {
		return "", 0, false
	}
	n, err := strconv.ParseUint(name[at+1:], 10, 31)
	if err != nil || name[at+1:] != strconv.FormatUint(n, 10) {
		return "", 0, false
	}
	return name[:at], int32(n), true
}
