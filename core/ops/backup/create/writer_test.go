package create

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/test/must"
)

const isCopy = "another copy of this cluster wrote point"

// restart registers a new process of broker 1.
func (c *fakeCluster) restart(epoch int64, host string) {
	c.apply(metadata.RegisterBrokerRecord{ID: 1, Epoch: epoch, Incarnation: metadata.UUID{byte(epoch), byte(len(host))}, Cluster: metadata.Endpoint{Host: host}})
}

// amend saves a changed copy of the newest point.
func (c *fakeCluster) amend(change func(*repository.Point)) {
	p, at := c.newestPoint(), c.location()
	change(p)
	must.NoError(c.t, at.Locked(c.t.Context(), nil, func(ctx context.Context, lock *repository.Lock) error { return at.Save(ctx, lock, p) }))
}

// asFirstVersion removes what the first version with backups did not write.
func asFirstVersion(p *repository.Point) {
	p.Writers, p.Ended = nil, time.Time{}
	h := &p.Topics[0].Partitions[0].History
	h.Witness, h.Holes, h.Tracked = "", nil, false
}

func TestOneWriter(t *testing.T) {
	moveFiles := func(c *fakeCluster) { c.directory.ID, c.directory.Created = 8, time.Now() }
	for name, tt := range map[string]struct {
		point  func(*repository.Point)
		change func(*fakeCluster)
		fail   string
	}{
		"the same process":     {change: func(*fakeCluster) {}},
		"a restart":            {change: func(c *fakeCluster) { c.restart(6, "a") }},
		"another address":      {change: func(c *fakeCluster) { c.restart(6, "b") }, fail: isCopy},
		"copied files":         {change: func(c *fakeCluster) { moveFiles(c); c.restart(6, "a") }, fail: isCopy},
		"a full copy":          {change: func(c *fakeCluster) { moveFiles(c); c.opts.Full = true }, fail: isCopy},
		"a flag that is stale": {change: func(c *fakeCluster) { moveFiles(c); c.opts.MovedAfter = "00000000-20000101T000000Z" }, fail: isCopy},
		"a damaged newest point": {
			point:  func(*repository.Point) {},
			change: func(c *fakeCluster) { moveFiles(c); c.damageLast("points/") }, fail: isCopy,
		},
		"an image has run in its place": {
			point:  func(p *repository.Point) { p.Writers[0].Epoch, p.Writers[0].Process = 6, 1 },
			change: func(*fakeCluster) {}, fail: isCopy,
		},
		"a new broker": {change: func(c *fakeCluster) { c.apply(metadata.RegisterBrokerRecord{ID: 2, Epoch: 7}) }},

		"an old point":                  {point: asFirstVersion, change: func(c *fakeCluster) { c.restart(6, "a") }},
		"an old point, another address": {point: asFirstVersion, change: func(c *fakeCluster) { c.restart(6, "b") }, fail: isCopy},
		"an old point, younger files":   {point: asFirstVersion, change: moveFiles, fail: isCopy},
		"an old incomplete point": {
			point:  func(p *repository.Point) { asFirstVersion(p); p.Complete, p.Metadata = false, nil },
			change: moveFiles, fail: isCopy,
		},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.directory.ID = 7
			c.restart(5, "a")
			c.backUp()
			if tt.point != nil {
				c.amend(tt.point)
			}
			time.Sleep(time.Minute)
			c.write("e")
			tt.change(c)
			before := c.store.Objects("")
			_, err := c.run()
			if wantError(t, err, tt.fail); err == nil {
				c.wantPoint("0-5 [abcd e]")
			} else if !slices.Equal(c.store.Objects(""), before) {
				t.Errorf("the copy has changed the location: %v", c.store.Objects(""))
			}
		})
	}
}

func TestMoveHandsTheLocationOver(t *testing.T) {
	withCluster(t, "there and back", func(t *testing.T, c *fakeCluster) {
		c.directory.ID = 7
		c.opts.MovedAfter = c.backUp().ID
		c.directory.ID = 8
		wantLine(t, c.backUp().Warnings, "now belongs to this cluster")
		wantLine(t, c.backUp().Warnings, "")
		c.directory.ID = 7 // with the same flag in its schedule
		_, err := c.run()
		wantError(t, err, isCopy)
	})
}

func TestABrokerThatIsDownKeepsItsPlace(t *testing.T) {
	withCluster(t, "until it is unregistered", func(t *testing.T, c *fakeCluster) {
		c.apply(metadata.RegisterBrokerRecord{ID: 2, Epoch: 2})
		c.backUp()
		c.amend(func(p *repository.Point) {
			p.Writers = append(p.Writers, repository.Writer{Broker: 2, Directory: 9}, repository.Writer{Broker: 3, Directory: 9})
		})
		c.backUp()
		if got := c.newestPoint().Writers; len(got) != 2 || got[1].Broker != 2 {
			t.Errorf("got %+v", got)
		}
	})
}
