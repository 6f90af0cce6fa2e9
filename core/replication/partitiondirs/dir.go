package partitiondirs

import (
	"iter"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/quarantine"
	"github.com/quorate/quorate/core/storage/wal"
)

// Config describes a broker's data directory. All fields but the last are required.
type Config struct {
	BrokerID int32
	DataDir  string
	FS       disk.FS
	Commit   wal.CommitConfig // as returned by CommitConfig

	MetadataOnStore func() bool // reports whether a store has the metadata log
}

// Assignment is a replica that an image assigns to this broker.
type Assignment struct {
	Topic       string
	Partition   *metadata.Partition
	Open        bool // its log is already open
	SyncsLazily bool // its records are acknowledged before they are on any disk
}

// OpenLog is a log that the caller has opened.
type OpenLog struct {
	Key
	Log         *log.Log
	SyncsLazily bool // as in the Assignment that was last applied, if any
}

// Remover deletes directories that have been renamed with [log.GoneName].
type Remover interface {
	// Remove schedules the deletion of one.
	Remove(dir string)
	// RemoveLeftovers does so for all that are in the data directory.
	RemoveLeftovers()
}

// Dir is the data directory of a running broker. The package comment gives the order of calls.
type Dir struct {
	cfg        Config
	remover    Remover
	log        *slog.Logger
	registerer prometheus.Registerer // may be nil

	committer     atomic.Pointer[wal.Committer] // nil until the first image
	aside         *quarantine.Store
	risks         *LossRisks
	newPartitions *newPartitions

	running   bool           // the logs of the first image are open
	lossCheck *lossCheck     // nil except while those logs are being opened
	marks     HighWatermarks // from the last run, until the logs are open
	dirs      *partitionDirs // nil until the first image
}

// New returns a Dir without touching any file. published yields the logs that the caller has published at that moment, and
// must be safe for concurrent use. The metrics are registered with reg unless it is nil.
func New(cfg Config, published iter.Seq[OpenLog], remover Remover, logger *slog.Logger, reg prometheus.Registerer) *Dir {
	d := &Dir{
		cfg:           cfg,
		remover:       remover,
		log:           logger,
		registerer:    reg,
		aside:         quarantine.New(cfg.FS, cfg.DataDir, logger),
		risks:         newLossRisks(&cfg, published),
		newPartitions: &newPartitions{fs: cfg.FS, path: filepath.Join(cfg.DataDir, newPartitionsFile)},
	}
	if reg != nil {
		reg.MustRegister(d.aside)
	}
	return d
}

// Aside returns what the broker has set aside.
func (d *Dir) Aside() *quarantine.Store { return d.aside }

// LossRisks returns the record of replicas that may have lost records.
func (d *Dir) LossRisks() *LossRisks { return d.risks }

// Committer returns the commit log, or nil until Prepare has opened it. It is safe for concurrent use. The caller closes
// the commit log, even if Prepare has failed.
func (d *Dir) Committer() *wal.Committer { return d.committer.Load() }

// Prepare makes the data directory ready for the logs of the assigned partitions that are not open yet. For the first
// image, assigned must hold every replica; later, those that are new or have changed.
func (d *Dir) Prepare(img *metadata.Image, assigned map[PartitionID]Assignment) (err error) {
	if !d.running {
		if d.lossCheck, err = d.risks.beginCheck(img, assigned, d.log); err != nil {
			return err
		}
	}
	if d.marks == nil {
		if err := d.recoverLastRun(img, assigned); err != nil {
			return err
		}
	}
	return d.dirs.admit(assigned, d.running, d.marks)
}

// HighWatermark returns the stored high watermark of a log that is being opened, or 0. It is valid between Prepare and
// RecordOpened, when it may be called concurrently.
func (d *Dir) HighWatermark(key Key) int64 { return d.marks[key] }

// CheckOpened records which logs have lost records since the last run, and saves the recovery points. opened holds the logs
// that were opened since Prepare; they must not be published yet.
func (d *Dir) CheckOpened(opened []OpenLog) error {
	if d.lossCheck != nil {
		if err := d.lossCheck.checkEnds(opened, d.marks); err != nil {
			return err
		}
	}
	// Saving writes the points of all logs, and an empty log recovers as fast without one.
	if slices.ContainsFunc(opened, func(l OpenLog) bool { return l.Log.End() > 0 }) {
		return d.Committer().SavePoints()
	}
	return nil
}

// RecordOpened records the logs given to CheckOpened as the broker's own. They must have been published.
func (d *Dir) RecordOpened(opened []OpenLog) error {
	d.running, d.lossCheck = true, nil
	err := d.newPartitions.add(opened, d.marks)
	d.marks = HighWatermarks{} // partitions assigned later have no checkpoint from the last run
	return err
}
