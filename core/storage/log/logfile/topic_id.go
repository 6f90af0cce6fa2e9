package logfile

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/core/storage/disk"
)

// EncodeTopicID returns the content of Kafka's partition.metadata.
func EncodeTopicID(id [16]byte) []byte {
	return fmt.Appendf(nil, "version: 0\ntopic_id: %s", base64.RawURLEncoding.EncodeToString(id[:]))
}

// ReadTopicID reads partition.metadata in dir. ok is false if the file does not exist.
func ReadTopicID(fsys disk.FS, dir string) (id [16]byte, ok bool, err error) {
	name := filepath.Join(dir, MetadataFile)
	b, err := disk.ReadFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return id, false, nil
	}
	if err != nil {
		return id, false, err
	}
	words := strings.Fields(string(b))
	if len(words) < 4 || [3]string(words) != [3]string{"version:", "0", "topic_id:"} {
		return id, false, &CorruptError{File: name, Reason: "it has no topic id"}
	}
	text := words[3]
	raw, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(raw) != len(id) {
		return id, false, &CorruptError{File: name, Reason: fmt.Sprintf("%q is not a topic id", text)}
	}
	return [16]byte(raw), true, nil
}
