package api

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestNoAnswerListsNoBrokers(t *testing.T) {
	const hangsUp = "hangs up"
	for name, tt := range map[string]struct {
		fenced, listening []int32 // of brokers 1 to 3; broker 1 answers
		want, wantIfLost  string
	}{
		"one is fenced":                      {[]int32{2}, []int32{1, 2, 3}, "[1 3]", "[3]"},
		"all are stopping":                   {[]int32{1, 2, 3}, []int32{1, 2, 3}, "[1 2 3]", "[2 3]"},
		"only fenced ones have the listener": {[]int32{1, 2}, []int32{1, 2}, "[1 2]", "[2]"},
		"only this one has the listener":     {nil, []int32{1}, "[1]", "[1]"},
		"this one has it, and is fenced":     {[]int32{1}, []int32{1}, "[1]", "[1]"},
		"none is registered with it":         {nil, nil, hangsUp, hangsUp},
	} {
		t.Run(name, func(t *testing.T) {
			img := metadata.Empty()
			for id := int32(1); id <= 3; id++ {
				listener := metadata.Endpoint{Name: "other", Host: "h", Port: 9092}
				if slices.Contains(tt.listening, id) {
					listener.Name = "clients"
				}
				img = changed(t, img,
					metadata.RegisterBrokerRecord{ID: id, Epoch: int64(id), Listeners: []metadata.Endpoint{listener}},
					metadata.BrokerChangeRecord{ID: id, Epoch: int64(id), Fenced: new(slices.Contains(tt.fenced, id))})
			}
			a := &metadataAPI{
				self: localBroker{contact: contact{new(atomic.Bool)}, id: 1}, images: published{img}, leaders: recorded, controller: ledByOne{},
				auth: &authorizer{images: published{img}, policies: &metadata.Policies{}},
			}
			session := &Session{Listener: "clients"}
			check := func(what string, ids []int32, err error, want string) {
				t.Helper()
				got := fmt.Sprint(ids)
				if errors.Is(err, errNoBrokers) {
					got = hangsUp
				}
				if got != want {
					t.Errorf("%s: got %s (%v), want %s", what, got, err, want)
				}
			}

			var ids []int32
			cluster, err := a.describeCluster(t.Context(), session, &kmsg.DescribeClusterRequest{})
			if err == nil {
				for _, b := range cluster.Brokers {
					ids = append(ids, b.NodeID)
				}
			}
			check("DescribeCluster", ids, err, tt.want)

			for lost, want := range map[bool]string{false: tt.want, true: tt.wantIfLost} {
				a.self.lost.Store(lost)
				ids = nil
				resp, err := a.metadata(t.Context(), session, &kmsg.MetadataRequest{Version: 12})
				if err == nil {
					for _, b := range resp.Brokers {
						ids = append(ids, b.NodeID)
					}
				}
				check(fmt.Sprint("Metadata, lost ", lost), ids, err, want)
			}
		})
	}
}
