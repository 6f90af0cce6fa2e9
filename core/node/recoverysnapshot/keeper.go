package recoverysnapshot

import (
	"context"
	"log/slog"
	"time"

	"github.com/quorate/quorate/consensus/sdk/watched"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// minPause and maxPause bound the time between two writes, and so what a node that is killed can lose.
	minPause = time.Second
	maxPause = 10 * time.Second
	// After encoding a copy, the keeper rests restFactor times as long. That bounds its share of a core in a large cluster.
	restFactor = 50
	// stopPatience bounds how long a stopping node waits for the last write.
	stopPatience = 5 * time.Second
)

// Keeper replaces a running member's copy whenever the metadata has changed.
type Keeper struct {
	dataDir string
	log     *slog.Logger
	newest  watched.Value[*metadata.Image]
	// Tests replace these.
	encode func(datadir.Identity, *metadata.Image) ([]byte, error)
	write  func(dataDir string, content []byte) error

	// Only the goroutine in keep uses these.
	kept    position
	failing bool
}

// NewKeeper returns a keeper for a data directory that the caller has locked. It reads and writes nothing.
func NewKeeper(dataDir string, log *slog.Logger) *Keeper {
	return &Keeper{dataDir: dataDir, log: log.With("component", "metadata"), encode: Encode, write: write}
}

// Offer passes on an image that the node has applied. It never blocks.
func (k *Keeper) Offer(img *metadata.Image) { k.newest.Set(img) }

// Run keeps the copy until ctx ends, and then writes the last image that was offered.
func (k *Keeper) Run(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		k.keep(ctx)
	}()
	<-ctx.Done()
	select {
	case <-done:
	case <-time.After(stopPatience):
		k.log.Warn("stopping without the latest copy of the metadata, because the disk does not answer", "file", datadir.MetadataCopyOf(k.dataDir))
	}
}

func (k *Keeper) keep(ctx context.Context) {
	if found, err := Read(k.dataDir); err == nil { // a copy that a restore cannot use is simply replaced
		k.kept = positionOf(found.Image)
	}
	for {
		stopping := ctx.Err() != nil // read before the image, so that the last round sees the last image
		img, changed := k.newest.Get()
		due := img != nil && positionOf(img).follows(k.kept)
		switch {
		case due && stopping:
			k.replace(img)
			return
		case stopping:
			return
		case due:
			encoding := k.replace(img)
			sleep.For(ctx, min(max(minPause, restFactor*encoding), maxPause))
		default:
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	}
}

// replace writes an image, and returns how long it took to encode it. It logs only the start and the end of a failure.
func (k *Keeper) replace(img *metadata.Image) (encoding time.Duration) {
	encoding, err := k.encodeAndWrite(img)
	file := datadir.MetadataCopyOf(k.dataDir)
	switch {
	case err != nil && !k.failing:
		k.log.Warn("cannot update this node's copy of the metadata; keeping the previous one", "file", file, "error", err)
	case err == nil && k.failing:
		k.log.Info("this node's copy of the metadata is up to date again", "file", file)
	}
	k.failing = err != nil
	if err == nil {
		k.kept = positionOf(img)
	}
	return encoding
}

func (k *Keeper) encodeAndWrite(img *metadata.Image) (encoding time.Duration, _ error) {
	owner, err := datadir.IdentityOf(k.dataDir) // a switch changes its backend
	if err != nil {
		return 0, err
	}
	began := time.Now()
	content, err := k.encode(owner, img)
	encoding = time.Since(began)
	if err != nil {
		return encoding, err
	}
	return encoding, k.write(k.dataDir, content)
}

// position places an image in the history of one incarnation.
type position struct {
	lineage     logchecksum.Lineage
	brokerEpoch int64
	index       uint64 // continues across switches
}

func positionOf(img *metadata.Image) position {
	return position{lineage: img.Lineage, brokerEpoch: img.NextBrokerEpoch, index: img.Index}
}

// follows reports whether an image at p may replace the copy at kept. It keeps a store that has lost entries from taking
// the copy back with it.
func (p position) follows(kept position) bool {
	sameLog := kept.lineage != 0 && p.lineage == kept.lineage
	if sameLog || p.brokerEpoch == kept.brokerEpoch {
		return p.index > kept.index
	}
	// An import starts the indexes again, but not the broker epochs.
	return p.brokerEpoch > kept.brokerEpoch
}
