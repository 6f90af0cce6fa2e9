package node

import (
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/missingmount"
	"github.com/quorate/quorate/core/storage/wal"
)

// CheckMounts fails if the node would begin to use a directory whose disk is not mounted. It would serve without its
// records, and the next mount would hide the new ones. A directory that is in use passes, since the data is there.
func CheckMounts(cfg configs.Config, disks missingmount.Table) error {
	if err := checkMounts(cfg.Node.DataDir, cfg.Kafka["wal.dir"], disks); err != nil {
		return fmt.Errorf("%w; to begin without that disk, pass --allow-unmounted", err)
	}
	return nil
}

func checkMounts(dataDir, walDir string, disks missingmount.Table) error {
	if _, err := datadir.IdentityOf(dataDir); err != nil {
		if err := disks.CheckNew(dataDir); err != nil {
			return fmt.Errorf("data directory %s: %w", dataDir, err)
		}
	}
	// Parts of the data directory may be mount points, or links to other disks.
	for _, dir := range append(disks.MissingBelow(dataDir), filepath.Join(dataDir, "wal"), filepath.Join(dataDir, "consensus")) {
		if err := disks.Check(dir); err != nil && missingmount.IsEmpty(dir) && disks.Missing(dir) != disks.Missing(dataDir) {
			return fmt.Errorf("directory %s: %w", dir, err)
		}
	}
	if walDir == "" || wal.Exists(disk.OS{}, walDir) {
		return nil
	}
	check := disks.CheckNew
	if inside, err := filepath.Rel(dataDir, walDir); err == nil && filepath.IsLocal(inside) {
		check = disks.Check // the data directory is meant to be where it is
	}
	if err := check(walDir); err != nil {
		return fmt.Errorf("kafka/wal.dir %s: %w", walDir, err)
	}
	return nil
}
