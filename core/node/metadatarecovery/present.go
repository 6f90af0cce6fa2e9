package metadatarecovery

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/corruptioncheck"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/core/node/recoverysnapshot"
	"github.com/quorate/quorate/core/storage/disk"
)

// present is the newest metadata on one node's disk, from its log or from its copy.
type present struct {
	image    *metadata.Image // nil if the node has none
	position *restoreplan.Position
	backend  string    // of the log that was read, which during a switch may not be the recorded one
	copied   time.Time // zero unless the image comes from the copy

	changed time.Time // when the copy was written, if there is one
	applied stalediskguard.Applied
	halted  bool // the log has been stopped, because its replicas differ

	logErr, copyErr error // why each cannot be used
}

// readPresent reads a member's metadata. It fails only for a reason that the operator must remove first, since metadata
// that is probably intact must not be treated as lost.
func (r *restoration) readPresent(ctx context.Context) (present, error) {
	p := present{backend: r.cfg.Consensus.Backend}
	own, err := r.readOwnLog(ctx, r.stopped, r.backendLog())
	if probablyIntact(err) {
		return p, err
	}
	p.logErr = err
	if err == nil {
		p.backend = cmp.Or(own.backend, p.backend)
		p.take(own.image, r.incarnation, own.extent.LastTerm, own.extent.LastIndex)
	}

	kept, err := recoverysnapshot.Read(r.dir.Path)
	switch {
	case p.image == nil && probablyIntact(err):
		return p, err
	case err != nil:
		p.copyErr = err
	case p.image == nil || lacksEntriesOf(p.image, kept.Image):
		p.logErr = cmp.Or(p.logErr, errBehindCopy)
		p.copied = kept.Written
		p.take(kept.Image, r.incarnation, kept.Image.Term, kept.Image.Index)
	}

	applied, err := r.applied()
	if err != nil {
		return p, err
	}
	p.applied, p.changed = applied, kept.Written
	p.halted, err = isHalted(r.dir.Path, p.image)
	return p, cmp.Or(ctx.Err(), err)
}

var errBehindCopy = errors.New("it lacks entries that the node has applied")

func (p *present) take(img *metadata.Image, incarnation string, term, index uint64) {
	p.image = img
	p.position = &restoreplan.Position{
		Incarnation: incarnation, Generation: img.Switch.Generation, Term: term, Index: index, BrokerEpoch: img.NextBrokerEpoch,
	}
}

// lacksEntriesOf reports whether a log has gone back behind the same node's copy, which holds only committed entries.
func lacksEntriesOf(log, kept *metadata.Image) bool {
	if log.NextBrokerEpoch != kept.NextBrokerEpoch || log.Index < kept.Index {
		return kept.IsLaterThan(log)
	}
	// Each start of a sole voter's backend adds an entry, which may take the place of a lost one.
	if log.Index == kept.Index {
		return log.Term != kept.Term
	}
	return !log.MayFollow(kept)
}

// copyProblem says why the copy cannot stand in for the log, or is empty.
func (p present) copyProblem() string {
	switch {
	case p.image != nil || p.copyErr == nil:
		return ""
	case errors.Is(p.copyErr, fs.ErrNotExist):
		return "there is none"
	}
	return p.copyErr.Error()
}

// isHalted reports whether a node has recorded a stop of the log that img, which may be nil, comes from.
func isHalted(dataDir string, img *metadata.Image) (bool, error) {
	findings, err := corruptioncheck.File{FS: disk.OS{}, DataDir: dataDir}.Load()
	if err != nil || img == nil {
		return false, err
	}
	return slices.ContainsFunc(findings.Current().Stops, func(s logchecksum.Stop) bool {
		// An image has no lineage if the very first checksum was wrong. Nor has one that a restore has just written, and
		// the stop is then that of the former log.
		unnamed := img.Lineage == 0 && img.Index > 0 && s.Limit == img.Index
		return s.Group == consensus.Metadata && (s.Lineage == img.Lineage || unnamed)
	}), nil
}
