package backend

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/node/certreload"
	"github.com/quorate/quorate/core/node/configs"
)

// reloadWait bounds one handover of new certificates to the consensus plugin.
const reloadWait = 10 * time.Second

// watchPluginTLS passes renewed certificates to a backend that was started with initial, until the result
// is called.
func watchPluginTLS(key string, c configs.PeerTLS, initial *consensus.PeerTLS, certs *certreload.Watcher, backend consensus.Client) (stop func()) {
	if initial == nil || !c.Enabled() {
		return func() {}
	}
	m := certreload.Material{CA: initial.CA, Cert: initial.Cert, Key: initial.Key}
	return certs.AddPeer(key, c, m, func(ctx context.Context, fresh *consensus.PeerTLS) error {
		ctx, cancel := context.WithTimeout(ctx, reloadWait)
		defer cancel()
		err := backend.ReloadPeerTLS(ctx, *fresh)
		switch {
		case errors.Is(err, consensus.ErrUnavailable), errors.Is(err, consensus.ErrShuttingDown):
			return nil // the backend gets them when it restarts
		case errors.Is(err, consensus.ErrUnsupported):
			return fmt.Errorf("the consensus backend reads them only when it starts: restart the node (%w)", err)
		default:
			return err
		}
	})
}
