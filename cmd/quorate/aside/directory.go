package aside

import (
	"context"
	"errors"
	"log/slog"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/quarantine"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// directory is a node's data directory. Only a removal locks it, so a read-only copy can be listed and read.
type directory struct {
	path  string
	id    datadir.Identity
	store *quarantine.Store
}

func openDirectory(path string) (directory, error) {
	if path == "" {
		return directory{}, cli.Usagef("--data-dir needs a directory")
	}
	id, err := datadir.IdentityOf(path)
	return directory{path, id, quarantine.New(disk.OS{}, path, slog.New(slog.DiscardHandler))}, err
}

func (d directory) list(context.Context) ([]adminrpc.Aside, error) { return d.store.List() }

func (d directory) read(_ context.Context, e adminrpc.Aside, at adminrpc.Cursor) (adminrpc.Page, error) {
	return d.store.Read(e, at)
}

func (d directory) remove(_ context.Context, name string) error {
	locked, err := datadir.OpenExisting(d.path, d.id)
	if err != nil {
		return err
	}
	erase, err := d.store.Detach(name)
	if err == nil {
		err = erase()
	}
	return errors.Join(err, locked.Close())
}
