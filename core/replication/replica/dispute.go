package replica

// dispute is a follower's knowledge that a leader may lack its acknowledged records. It lasts until the follower has matched
// a leader, and survives a restart in the loss risks. A member on a store has one from the start. localReplica.mu
// guards it.
type dispute struct {
	replica *localReplica

	open      bool
	inherited int64 // the end of the records that the log had before this leader epoch
}

// enterEpoch prepares for a new leader.
func (d *dispute) enterEpoch() {
	r := d.replica
	d.open = r.host.risks.Disputed(r.key.dirID())
	d.inherited = r.log.End()
}

// begin durably records that the leader lacks committed records. The evidence does not last: the leader may write
// other records at those offsets, and delete them again.
func (d *dispute) begin() error {
	if !d.open {
		d.note()
	}
	return d.replica.host.risks.SaveDisputes()
}

// note is begin without waiting for the disk.
func (d *dispute) note() {
	d.open = true
	d.replica.host.risks.NoteDispute(d.replica.key.dirID(), true)
}

// matched is called when the leader accepts a fetch. The dispute ends once the inherited records are committed, because
// until then the next leader may lack them again.
func (d *dispute) matched(leaderHighWatermark int64) {
	d.inherited = min(d.inherited, d.replica.log.End())
	if leaderHighWatermark >= d.inherited {
		d.end()
	}
}

// emptied ends the dispute, because the log has no records left.
func (d *dispute) emptied() {
	d.inherited = 0
	d.end()
}

func (d *dispute) end() {
	if d.open {
		d.drop()
	}
}

// drop is like end, but also ends a dispute from before a restart that no leader epoch has taken up yet.
func (d *dispute) drop() {
	d.open = false
	d.replica.host.risks.NoteDispute(d.replica.key.dirID(), false)
}
