package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

func (d *Dir) spentFile(flag string) string { return filepath.Join(d.Path, flag+".spent") }

// IsSpent reports whether Spend was called for a flag after the last Renew.
func (d *Dir) IsSpent(flag string) (bool, error) {
	_, err := os.Stat(d.spentFile(flag))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// Spend durably records that the node has started with a flag that is meant for one start.
func (d *Dir) Spend(flag string) error { return durablefs.WriteFile(d.spentFile(flag), nil) }

// Renew undoes Spend. It does not sync, because a flag that stays spent does no harm.
func (d *Dir) Renew(flag string) error {
	if err := os.Remove(d.spentFile(flag)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
