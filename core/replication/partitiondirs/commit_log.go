package partitiondirs

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"syscall"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/quarantine"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/core/storage/wal/ring"
)

// CommitConfig returns cfg with its directories filled in for a data directory.
func CommitConfig(dataDir string, cfg wal.CommitConfig) wal.CommitConfig {
	if cfg.Dir == "" {
		cfg.Dir = filepath.Join(dataDir, "wal")
	}
	cfg.DataDir = dataDir
	return cfg
}

// openCommitLog opens the commit log and replays it into dirs. If UnsafeTruncate has to cut it, its files are set
// aside first, because the frames after the damage may be intact.
func openCommitLog(cfg Config, dirs map[wal.Owner]string, logger *slog.Logger, opts ...wal.CommitOption) (*wal.Committer, error) {
	opts = append(opts, wal.WithCommitFS(cfg.FS))
	strict := cfg.Commit
	strict.UnsafeTruncate = false
	committer, err := wal.OpenCommitter(strict, directoriesOf(dirs), logger, opts...)
	if err == nil || !cfg.Commit.UnsafeTruncate {
		return committer, err
	}
	if _, damaged := errors.AsType[*ring.DamageError](err); damaged {
		if err := saveCommitLog(cfg, logger); err != nil {
			return nil, fmt.Errorf("copy the damaged commit log before truncating it: %w", err)
		}
	}
	return wal.OpenCommitter(cfg.Commit, directoriesOf(dirs), logger, opts...)
}

func saveCommitLog(cfg Config, logger *slog.Logger) error {
	names, err := cfg.FS.ReadDir(cfg.Commit.Dir)
	if err != nil {
		return err
	}
	var paths []string
	for _, name := range names {
		if ring.IsOwn(name) {
			paths = append(paths, filepath.Join(cfg.Commit.Dir, name))
		}
	}
	const reason = "--unsafe-truncate cut the damaged commit log; quorate log dump shows this copy"
	store := quarantine.New(cfg.FS, cfg.DataDir, logger)
	_, err = store.KeepFiles(quarantine.Origin{}, reason, nil, paths) // the ring never reuses a linked file
	if errors.Is(err, syscall.EXDEV) {
		return store.LinkWithin(cfg.Commit.Dir, reason, paths)
	}
	return err
}

func directoriesOf(dirs map[wal.Owner]string) log.Directories {
	return func(o wal.Owner) (dir string, ok bool) {
		dir, ok = dirs[o]
		return dir, ok
	}
}
