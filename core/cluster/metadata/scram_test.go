package metadata

import (
	"bytes"
	"slices"
	"testing"

	"github.com/quorate/quorate/test/must"
)

func TestDeletedCredentials(t *testing.T) {
	set := func(m ScramMechanism, key byte) Record {
		keys := bytes.Repeat([]byte{key}, m.Hash()().Size())
		return ScramCredentialRecord{User: "bob", Mechanism: m, Credential: &ScramCredential{Salt: keys, StoredKey: keys, ServerKey: keys, Iterations: 4096}}
	}
	remove := ScramCredentialRecord{User: "bob", Mechanism: ScramSHA256}
	old := mustImage(t, Empty(), FeatureLevelRecord{Level: LowestServedLevel}, set(ScramSHA256, 1), set(ScramSHA512, 1))
	for name, tt := range map[string]struct {
		batch             []Record
		snapshot, deleted bool
	}{
		"no change":                    {},
		"a new password":               {batch: []Record{set(ScramSHA256, 2), set(ScramSHA512, 2)}},
		"one mechanism is deleted":     {batch: []Record{remove}, deleted: true},
		"deleted and created":          {batch: []Record{remove, set(ScramSHA256, 2)}, deleted: true},
		"a snapshot without a change":  {snapshot: true},
		"a snapshot after a deletion":  {batch: []Record{remove}, snapshot: true, deleted: true},
		"a snapshot hides the history": {batch: []Record{remove, set(ScramSHA256, 2)}, snapshot: true, deleted: true},
	} {
		t.Run(name, func(t *testing.T) {
			img := mustImage(t, old, tt.batch...)
			if tt.snapshot {
				var b bytes.Buffer
				must.NoError(t, img.WriteSnapshot(&b))
				read, err := ReadSnapshot(&b)
				must.NoError(t, err)
				img = read
			}
			var want []CredentialName
			if tt.deleted {
				want = []CredentialName{{"bob", ScramSHA256}}
			}
			if got := img.DeletedCredentials(old); !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}
