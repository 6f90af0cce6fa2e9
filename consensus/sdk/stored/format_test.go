package stored

import (
	"encoding/hex"
	"errors"
	"reflect"
	"testing"

	"github.com/quorate/quorate/consensus"
)

var (
	sampleChunk = chunk{blob: blob{blobID{kind: chunkKind, index: 300, term: 2, nonce: 0xab}, 2}}
	sampleHead  = &head{
		counter: 9, term: 3, leader: 2, first: 100, last: 302, snapshot: 104, bytes: 5000,
		members: []consensus.Member{{ReplicaID: 2, BrokerID: 7, Address: "b:1", Role: consensus.Voter}},
		terms:   []termStart{{index: 50, nonce: 17}, {index: 301, nonce: 18}},
		chunks:  []chunk{sampleChunk},
		tail:    []consensus.Entry{{Index: 301, Term: 3, Internal: true, Data: []byte{}}, {Index: 302, Term: 3, Data: []byte("hi")}},
	}
)

// Stores hold these bytes, so they must not change within a version of the format.
func TestFormat(t *testing.T) {
	content := chunkContent{entries: []consensus.Entry{{Index: 300, Term: 2, Data: []byte("hi")}}, chunks: []chunk{}}
	p := pointer{blob: blob{blobID{kind: snapshotKind, index: 104, term: 2, nonce: 5}, 1}, format: "v1"}
	for _, tt := range []struct {
		key, want string
		value     interface{ encode() []byte }
		decode    func([]byte) (any, error)
	}{
		{"a/1/head", "0109030264ae026888270102070103623a31023211ad02120100ac0202ab0102020301000300026869305e148e", sampleHead, func(b []byte) (any, error) { return decodeHead(b) }},
		{"a/1/c-300-2-ab-0", "01000102000268693bc11a0e", content, func(b []byte) (any, error) { return decodeChunk(sampleChunk, b) }},
		{"a/1/snapshot", "016802050102763164edd33b", p, func(b []byte) (any, error) { return decodePointer(b) }},
		{"", "01ae020312400af8b5", position{302, 3, 18}, func(b []byte) (any, error) { return decodePosition(b) }},
	} {
		value := frame(tt.key, tt.value.encode())
		if got := hex.EncodeToString(value); got != tt.want {
			t.Errorf("%q is stored as %s, want %s", tt.key, got, tt.want)
		}
		encoded, err := unframe(tt.key, value)
		if got, decodeErr := tt.decode(encoded); err != nil || decodeErr != nil || !reflect.DeepEqual(got, tt.value) {
			t.Errorf("%q is read back as %+v (%v, %v)", tt.key, got, err, decodeErr)
		}
		if _, err := unframe(tt.key+"x", value); !errors.Is(err, errDamaged) {
			t.Errorf("%q under another key: got %v", tt.key, err)
		}
		for i := range value {
			value[i] ^= 4
			if _, err := unframe(tt.key, value); !errors.Is(err, errDamaged) {
				t.Errorf("%q with a flipped bit in byte %d: got %v", tt.key, i, err)
			}
			value[i] ^= 4
		}
	}
}

func TestKeys(t *testing.T) {
	prefix := prefixOf("a.b/Ü_-#1@topics", 1<<40)
	if want := "a.2eb.2f.c3.9c_-.231.40topics/1099511627776/"; prefix != want {
		t.Errorf("got the prefix %s, want %s", prefix, want)
	}
	if key := sampleChunk.key("a/1/", 1); key != "a/1/c-300-2-ab-1" {
		t.Errorf("got the key %s", key)
	}
	for key, want := range map[string]bool{
		"a/1/c-300-2-ab-1": true, "a/1/head": false, "a/1/snapshot": false, "a/1/released-1": false, "a/1/c-300-2-ab-1x": false,
		"a/10/c-300-2-ab-1": false, "c-300-2-ab-1": false,
	} {
		if id, ok := blobOf("a/1/", key); ok != want || (ok && id != sampleChunk.blobID) {
			t.Errorf("%s: got %+v, %t", key, id, ok)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(sampleHead.encode())
	f.Add(chunkContent{chunks: sampleHead.chunks, entries: sampleHead.tail}.encode())
	f.Fuzz(func(t *testing.T, content []byte) {
		_, _ = decodeChunk(chunk{blob: sampleChunk.blob, level: 1}, content)
		_, _ = decodePointer(content)
		h, err := decodeHead(content)
		if err != nil {
			return
		}
		h.lacks(sampleHead.end())
		if again, err := decodeHead(h.encode()); err != nil || !reflect.DeepEqual(h, again) {
			t.Errorf("%+v is read back as %+v (%v)", h, again, err)
		}
	})
}
