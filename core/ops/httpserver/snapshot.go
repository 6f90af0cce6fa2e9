package httpserver

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/snapshotformat"
)

// snapshotWait bounds the wait for an image that includes every acknowledged change.
const snapshotWait = 10 * time.Second

// Loader provides the metadata that a node has applied. metadata.Loader implements it.
type Loader interface {
	metadata.Images
	AwaitIndex(ctx context.Context, index uint64) error
}

// WithSnapshots serves the node's metadata as an archive, at /consensus/snapshot. It contains
// everything that was acknowledged before the request; with ?local=true it contains this node's
// local state, even without a leader.
func WithSnapshots(node int32, client consensus.Client, images Loader) Option {
	return func(mux *http.ServeMux, log *slog.Logger) {
		c := &consensusAPI{node: node, client: client, log: log}
		mux.HandleFunc("GET /consensus/snapshot", func(w http.ResponseWriter, r *http.Request) { c.snapshot(w, r, images) })
	}
}

func (c *consensusAPI) snapshot(w http.ResponseWriter, r *http.Request, images Loader) {
	ctx, cancel := context.WithTimeout(r.Context(), snapshotWait)
	defer cancel()
	local := r.URL.Query().Get("local") == "true"
	if !local {
		if err := c.caughtUp(ctx, images); err != nil {
			status, e := c.failure(err)
			c.answer(w, status, e)
			return
		}
	}
	members, err := c.client.Members(ctx, consensus.Metadata)
	if err != nil && !local {
		status, e := c.failure(err)
		c.answer(w, status, e)
		return
	}
	img := images.Current()
	if img.ClusterID == "" { // an archive of it would describe an empty cluster
		status, e := c.failure(fmt.Errorf("%w: this node has not read the metadata yet; if its backend cannot deliver that, see %s", consensus.ErrUnavailable, humanize.LostBackendPage))
		c.answer(w, status, e)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	if err := snapshotformat.Write(w, c.archiveHeader(img, configuration(members)), img.WriteSnapshot); err != nil {
		c.log.Warn("snapshot transfer was interrupted", "remote", r.RemoteAddr, "index", img.Index, "error", err)
	}
}

// caughtUp returns once this node has applied every change acknowledged so far.
func (c *consensusAPI) caughtUp(ctx context.Context, images Loader) error {
	index, _, err := c.client.ReadIndex(ctx, consensus.Metadata)
	if err != nil {
		return err
	}
	return images.AwaitIndex(ctx, index)
}

func (c *consensusAPI) archiveHeader(img *metadata.Image, config Configuration) snapshotformat.Header {
	h := snapshotformat.Header{
		Cluster: img.ClusterID, Backend: c.client.Describe().Backend, Node: c.node, Index: img.Index, Term: img.Term,
		ConfigIndex: config.Index, Members: []snapshotformat.Member{}, Format: metadata.SnapshotFormat, Created: time.Now().UTC(), //nolint:forbidigo // a date
	}
	for _, m := range config.Members {
		h.Members = append(h.Members, snapshotformat.Member(m))
	}
	return h
}
