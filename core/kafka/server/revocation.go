package server

import (
	"context"
	"sync/atomic"

	"github.com/quorate/quorate/core/cluster/auth"
)

// revocation closes a connection when the credential that it has logged in with is deleted.
type revocation struct {
	stopReading, cancelAnswers context.CancelFunc
	// changesUsers is set by the first request that does so. Such a client may be waiting to hear of its own deletion.
	changesUsers atomic.Bool
	unwatch      func() // nil before the first login; only the reader uses it
}

// watchLogin ties the connection to a login, instead of to any earlier one.
func (c *conn) watchLogin(id auth.Identity) {
	c.unwatchLogin()
	c.revocation.unwatch = c.server.cfg.Authentication.Authenticator.Watch(id, c.revoke)
}

func (c *conn) unwatchLogin() {
	if c.revocation.unwatch != nil {
		c.revocation.unwatch()
	}
}

// revoke ends the connection. Any goroutine may call it.
func (c *conn) revoke() {
	c.revocation.stopReading()
	if !c.revocation.changesUsers.Load() {
		c.revocation.cancelAnswers()
	}
	c.closeSoon()
}
