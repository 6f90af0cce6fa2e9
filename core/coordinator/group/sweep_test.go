package group

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

func shortRetention(c *Config) {
	c.OffsetsRetention, c.OffsetsRetentionCheckInterval = func() time.Duration { return time.Hour }, time.Hour
}

func (b *broker) wantGroups(want int) {
	b.t.Helper()
	synctest.Wait()
	if got := len(b.ListGroups(b.t.Context(), kmsg.NewPtrListGroupsRequest()).Groups); got != want {
		b.t.Errorf("%d groups are listed, want %d", got, want)
	}
}

func TestEmptyGroupsExpireWithTheirLastOffset(t *testing.T) {
	scenario(t, func(c *Config) { shortRetention(c); c.InitialRebalanceDelay = 0 }, func(t *testing.T, b *broker) {
		c, a := b.consumer(), b.agent("orders")
		a.group = "other"
		join(t, c)
		want(t, "commit", c.commit("orders", 0, 1), protocol.None)
		want(t, "leave", c.leave(), protocol.None)
		want(t, "join", a.join(), protocol.None)
		want(t, "commit", a.commit("orders", 1), protocol.None)
		want(t, "leave", a.leave(epochToLeave), protocol.None)
		b.wantGroups(2)
		time.Sleep(time.Hour)
		b.wantGroups(0)
	})
}

func TestLargeDeletionsTakeSeveralTurns(t *testing.T) {
	id := strings.Repeat("g", 30_000)
	for name, remove := range map[string]func(*broker){
		"sweep":        func(*broker) { time.Sleep(time.Hour) },
		"DeleteGroups": func(b *broker) { b.DeleteGroups(b.t.Context(), &kmsg.DeleteGroupsRequest{Groups: []string{id}}) },
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, shortRetention, func(t *testing.T, b *broker) {
				const offsets = 12
				b.images.apply(t, topicRecords(7, "many", offsets)...)
				c := b.consumer()
				c.group = id
				for p := range int32(offsets) {
					want(t, "commit", c.commit("many", p, 1), protocol.None)
				}
				remove(b)
				b.wantGroups(0)
				if got := b.log.Appends() - offsets; got != 2 {
					t.Errorf("got %d batches of tombstones, want 2", got)
				}
			})
		})
	}
}

func TestOnlyOldCommitsChooseTheirRetention(t *testing.T) {
	for version, groups := range map[int16]int{4: 0, 5: 1} {
		scenario(t, nil, func(t *testing.T, b *broker) {
			req := b.consumer().commitRequest("orders", 0, 1)
			req.Version, req.RetentionTimeMillis = version, 0
			want(t, "commit", b.sendCommit(req), protocol.None)
			time.Sleep(time.Hour)
			b.wantGroups(groups)
		})
	}
}
