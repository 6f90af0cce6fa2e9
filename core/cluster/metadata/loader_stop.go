package metadata

import (
	"errors"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/logchecksum"
)

// errStopped ends a subscription at the last entry that a stopped log may apply.
var errStopped = errors.New("the metadata log is stopped")

// Trail returns the states that this replica has had, from the first entry with a checksum on.
func (l *Loader) Trail() *logchecksum.Trail { return &l.trail }

// Lineage is that of the image. If the first checksum was a mismatch, it is the one that the image would have had.
func (l *Loader) Lineage() logchecksum.Lineage {
	if lineage := l.Current().Lineage; lineage != 0 {
		return lineage
	}
	return logchecksum.Lineage(l.refused.Load())
}

// Stopped returns why the image no longer advances, if that is so.
func (l *Loader) Stopped() (logchecksum.Stop, bool) {
	return l.cfg.Findings.Current().Stop(l.Lineage(), l.group)
}

// mayApply reports whether no stop forbids the entry at an index.
func (l *Loader) mayApply(lineage logchecksum.Lineage, index uint64) bool {
	stop, stopped := l.cfg.Findings.Current().Stop(lineage, l.group)
	return !stopped || index <= stop.Limit
}

// refuse stops the log if err is a mismatch, and then returns errStopped. Otherwise it returns err.
func (l *Loader) refuse(lineage logchecksum.Lineage, err error) error {
	mismatch, ok := errors.AsType[*logchecksum.Mismatch](err)
	if !ok || l.cfg.Findings == nil {
		return err
	}
	l.refused.Store(uint64(lineage))
	l.cfg.Findings.Add(mismatch.Stop(lineage, l.group, l.client.Describe().Backend, l.cfg.BrokerID))
	return errStopped
}

// leaveTrail notes the state at an index. img need not have that position yet.
func (l *Loader) leaveTrail(img *Image, index uint64, gate consensus.Gate) {
	if img.Lineage != 0 {
		l.trail.Add(logchecksum.At(index, img.Checksum, gate.Term, gate.Sequence))
	}
}
