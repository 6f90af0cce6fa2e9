package stored

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/consensus"
)

// The names of a log's keys, which follow its prefix.
const (
	headName     = "head"
	snapshotName = "snapshot"
	releasedName = "released-" // and the id of a replica that has destroyed the log

	chunkKind    = 'c'
	snapshotKind = 's'
	blobName     = "%c-%d-%d-%x-%d" // kind, index, term, nonce, part
)

// prefixOf returns the prefix of a log's keys (rule E2). It escapes the characters that a store may treat specially.
func prefixOf(clusterID string, group consensus.GroupID) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	var b strings.Builder
	for _, c := range []byte(clusterID) {
		if strings.IndexByte(plain, c) >= 0 {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, ".%02x", c)
		}
	}
	return fmt.Sprintf("%s/%d/", b.String(), group)
}

// blobID names content that never changes: a chunk or a snapshot. Its keys tell a sweep whether it is still needed.
type blobID struct {
	kind  byte
	index uint64 // the last entry that it covers
	term  uint64 // of the leader that wrote a chunk, or of a snapshot's last entry
	nonce uint64 // random, so that no two attempts share a key
}

// blob is content that is stored in one or more parts.
type blob struct {
	blobID
	parts int
}

func (id blobID) key(prefix string, part int) string {
	return prefix + fmt.Sprintf(blobName, id.kind, id.index, id.term, id.nonce, part)
}

func (b blob) keys(prefix string) []string {
	keys := make([]string, b.parts)
	for i := range keys {
		keys[i] = b.key(prefix, i)
	}
	return keys
}

// blobOf returns the blob of which key is a part.
func blobOf(prefix, key string) (id blobID, ok bool) {
	var part int
	_, err := fmt.Sscanf(strings.TrimPrefix(key, prefix), blobName, &id.kind, &id.index, &id.term, &id.nonce, &part)
	return id, err == nil && id.key(prefix, part) == key
}
