package auth

import (
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestWatch(t *testing.T) {
	stored := metadata.ScramCredential{StoredKey: []byte("key")}
	a := New(func(user string, _ metadata.ScramMechanism) (metadata.ScramCredential, bool) {
		return stored, user != "gone"
	}, nil)
	bob := identityOf("bob", metadata.ScramSHA512, stored)
	delegated, _ := a.Recognize(a.credentials.Fingerprint("bob"))
	for name, tt := range map[string]struct {
		id                     Identity
		stopped, atOnce, later bool
	}{
		"a password":               {id: bob, later: true},
		"a delegated login":        {id: delegated, later: true},
		"a closed connection":      {id: bob, stopped: true},
		"another mechanism":        {id: identityOf("bob", metadata.ScramSHA256, stored)},
		"another user":             {id: identityOf("ann", metadata.ScramSHA512, stored)},
		"a token":                  {id: Identity{User: "bob"}},
		"deleted during the login": {id: identityOf("gone", metadata.ScramSHA512, stored), atOnce: true},
		"created again meanwhile":  {id: identityOf("ann", metadata.ScramSHA512, metadata.ScramCredential{}), atOnce: true},
	} {
		ended := false
		stop := a.Watch(tt.id, func() { ended = true })
		atOnce := ended
		if tt.stopped {
			stop()
		}
		a.Revoke(metadata.CredentialName{User: "bob", Mechanism: metadata.ScramSHA512})
		stop()
		if atOnce != tt.atOnce || ended != (tt.atOnce || tt.later) || len(a.watchers.of) > 0 {
			t.Errorf("%s: ended at once: %t; in the end: %t; %d credentials are still watched", name, atOnce, ended, len(a.watchers.of))
		}
	}
}
