package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/cmd/internal/tempdir"
	"github.com/quorate/quorate/core/node/configs"
)

// withDataDir calls run with cfg. A node on free ports is one of many, so unless it was given a data directory, it gets a
// temporary one. That is removed however the process ends.
func withDataDir(cfg configs.Config, src configs.Source, run func(configs.Config) error) (err error) {
	if _, chosen := cfg.Origins["node/data_dir"]; chosen || src.Port == nil || *src.Port != 0 {
		return run(cfg)
	}
	folder, err := tempdir.Enter("quorate-dev-")
	if err != nil {
		return fmt.Errorf("create a temporary data directory: %w; name a directory with --data-dir", err)
	}
	defer func() { err = errors.Join(err, folder.Remove()) }()
	cfg.Node.DataDir = filepath.Join(folder.Dir, "data")
	// Plugins inherit the mark, so that they end before their files are removed. A reload reads the flag.
	if err := errors.Join(os.Setenv(folder.Mark()), src.Flags.Set("data-dir", cfg.Node.DataDir)); err != nil {
		return err
	}
	return run(cfg)
}
