package auth

import (
	"crypto/sha256"
	"sync"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// proof identifies the stored credential that a client has logged in with.
type proof struct {
	mechanism metadata.ScramMechanism
	digest    [sha256.Size]byte // of the stored key
}

func identityOf(user string, m metadata.ScramMechanism, c metadata.ScramCredential) Identity {
	return Identity{User: user, proof: proof{m, sha256.Sum256(c.StoredKey)}}
}

// Watch arranges for end to be called when the credential behind a new login is deleted. A later change of the password
// does not call it, and neither does anything for a token or a certificate. end must not block. The caller must call stop.
func (a *Authenticator) Watch(id Identity, end func()) (stop func()) {
	if id.proof == (proof{}) {
		return func() {}
	}
	name, w := metadata.CredentialName{User: id.User, Mechanism: id.proof.mechanism}, &watcher{end}
	a.watchers.add(name, w)
	// Look only now, or a deletion between the login and the line above would be missed.
	if c, ok := a.credentials(name.User, name.Mechanism); !ok || identityOf(name.User, name.Mechanism, c).proof != id.proof {
		end()
	}
	return func() { a.watchers.remove(name, w) }
}

// Revoke ends the logins with a credential, and returns their number. Call it once Credentials reflects the deletion.
func (a *Authenticator) Revoke(name metadata.CredentialName) int {
	all := a.watchers.take(name)
	for w := range all {
		w.end()
	}
	return len(all)
}

type watcher struct{ end func() }

// watchers holds the logins that Revoke can end. The zero value is ready for use.
type watchers struct {
	mu sync.Mutex
	of map[metadata.CredentialName]map[*watcher]struct{}
}

func (ws *watchers) add(name metadata.CredentialName, w *watcher) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.of == nil {
		ws.of = map[metadata.CredentialName]map[*watcher]struct{}{}
	}
	if ws.of[name] == nil {
		ws.of[name] = map[*watcher]struct{}{}
	}
	ws.of[name][w] = struct{}{}
}

func (ws *watchers) remove(name metadata.CredentialName, w *watcher) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	delete(ws.of[name], w)
	if len(ws.of[name]) == 0 {
		delete(ws.of, name)
	}
}

func (ws *watchers) take(name metadata.CredentialName) map[*watcher]struct{} {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	all := ws.of[name]
	delete(ws.of, name)
	return all
}
