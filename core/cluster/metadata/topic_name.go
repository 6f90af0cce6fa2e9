package metadata

import (
	"errors"
	"fmt"
	"strings"
)

// maxTopicName is the maximum length of a topic name, which must fit into a directory
// name along with the partition and a suffix.
const maxTopicName = 249

// IsTopicName reports whether name is valid. It allocates nothing, because one request may hold a
// million invalid names.
func IsTopicName(name string) bool {
	return name != "" && name != "." && name != ".." && len(name) <= maxTopicName &&
		!strings.ContainsFunc(name, func(r rune) bool { return !legalInTopicName(r) })
}

// ValidateTopicName returns an error, in Kafka's wording, if a topic name is invalid.
func ValidateTopicName(name string) error {
	switch {
	case IsTopicName(name):
		return nil
	case name == "":
		return errors.New("Topic name is invalid: the empty string is not allowed")
	case name == "." || name == "..":
		return fmt.Errorf("Topic name is invalid: '%s' is not allowed", name)
	case len(name) > maxTopicName:
		return fmt.Errorf("Topic name is invalid: the length of '%.40s...' is longer than the max allowed length %d", name, maxTopicName)
	}
	return fmt.Errorf("Topic name is invalid: %q contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'", name)
}

func legalInTopicName(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '_' || r == '-'
}

// TopicNamesCollide reports whether two names are identical in metric names, where '.' becomes '_'.
func TopicNamesCollide(a, b string) bool {
	return strings.ReplaceAll(a, ".", "_") == strings.ReplaceAll(b, ".", "_")
}
