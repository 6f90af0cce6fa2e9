package metadatarecovery

import (
	"errors"

	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/core/node/snapshotfile"
	"github.com/quorate/quorate/core/replication/replica"
)

// RestoreReport is what `consensus snapshot restore` shows, before or after the restore.
type RestoreReport struct {
	Cluster string `json:"cluster"`
	Node    int32  `json:"node"`
	File    string `json:"file"` // empty if the nodes' own metadata is restored
	DryRun  bool   `json:"dry_run"`
	// Partial is set if a dry run did not hear from every node. Absent then lists the silent ones.
	Partial bool   `json:"partial"`
	Has     string `json:"has"`
	// Unreadable says why this node's metadata log cannot be read.
	Unreadable string `json:"unreadable_log,omitempty"`
	// NoCopy says why this node's copy of the metadata cannot stand in for that log.
	NoCopy string `json:"unreadable_copy,omitempty"`
	// UnreadTopics says which of this node's backend logs for topics could not be replayed, and why.
	UnreadTopics []string `json:"unread_topic_logs,omitempty"`
	// Replaced lists the records that this node has set aside while it replayed those logs.
	Replaced []replica.Replaced `json:"records_set_aside,omitempty"`
	restoreplan.Report

	Incarnation    string `json:"incarnation,omitempty"`
	FormerLog      string `json:"former_log,omitempty"`
	FormerMetadata string `json:"former_metadata,omitempty"`
	// OtherMetadata is the file with this node's own metadata, if that belongs to a history that is set aside.
	OtherMetadata string `json:"other_metadata,omitempty"`

	// Pinned reports whether the config file names an incarnation.
	Pinned bool `json:"-"`
}

func (r *restoration) newReport(plan *restoreplan.Plan) *RestoreReport {
	report := &RestoreReport{
		Cluster: r.cfg.Cluster.ID, Node: r.cfg.Node.ID, File: r.File, DryRun: r.DryRun, Has: snapshotfile.Inventory(plan.Image),
		Report: plan.Report(r.cfg.Node.ID), UnreadTopics: r.unreadTopics, Replaced: r.replaced, Pinned: r.cfg.Consensus.Incarnation != "",
	}
	usual := errors.Is(r.present.logErr, errNeedsPeers) && r.present.image != nil // the copy is there for such a backend
	if r.present.logErr != nil && !usual {
		report.Unreadable = r.present.logErr.Error()
	}
	report.NoCopy = r.present.copyProblem()
	return report
}
