package metadatarecovery

import (
	"fmt"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/core/node/recoverysnapshot"
)

// keepAccess returns img, which was made from source, without the access that has been removed since an archive was
// saved. It notes in the report what it leaves out.
func (r *Recovery) keepAccess(n stopped, source, img *metadata.Image, report *RecoveryReport) (*metadata.Image, error) {
	if r.Archive == "" {
		return img, nil
	}
	if err := source.CheckRollback(r.Rollback); err != nil {
		return nil, err
	}
	present, err := r.ownMetadata(n)
	if err != nil {
		return nil, fmt.Errorf("read the node's own users and ACLs: %w", err)
	}
	access := restoreplan.Access{File: source, Present: present, Rollback: r.Rollback, Config: n.file.Static().Proposals()}
	if img, err = access.Recovered(img); err != nil {
		return nil, fmt.Errorf("merge the archive's users and ACLs with the node's own: %w", err)
	}
	report.Compared, report.LeftOut = present != nil, access.LeftOut(img)
	return img, nil
}

// ownMetadata returns the newer of the node's log and its copy, or nil if both are lost or damaged.
func (r *Recovery) ownMetadata(n stopped) (newest *metadata.Image, _ error) {
	own, err := n.salvageLatest(survivor{node: n.cfg.Node.ID, dir: n.cfg.Node.DataDir}, r.Log)
	if probablyIntact(err) {
		return nil, err
	}
	if err == nil {
		newest = own.image
	}
	kept, err := recoverysnapshot.Read(n.cfg.Node.DataDir)
	if newest == nil && probablyIntact(err) {
		return nil, err
	}
	if err == nil && (newest == nil || lacksEntriesOf(newest, kept.Image)) {
		newest = kept.Image
	}
	return newest, nil
}
