package logletstatus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// reportTag is the tagged field of Metadata. It is empty in a request, and holds a Report as JSON in the response.
// Brokers that do not know it ignore it.
const reportTag = 10101

// leaderPatience is how long AddLags waits for the leaders, which may hang.
const leaderPatience = 2 * time.Second

// Request asks for a Report in the response to req.
func Request(req *kmsg.MetadataRequest) { req.UnknownTags.Set(reportTag, []byte{}) }

// Requested reports whether req asks for a Report.
func Requested(req *kmsg.MetadataRequest) bool {
	_, asked := tagged(&req.UnknownTags)
	return asked
}

// Attach adds r to resp.
func (r Report) Attach(resp *kmsg.MetadataResponse) {
	encoded, err := json.Marshal(r)
	if err != nil {
		panic(err) // it holds only strings and numbers
	}
	resp.UnknownTags.Set(reportTag, encoded)
}

// Read returns the Report in resp. It is empty if the broker sent none.
func Read(resp *kmsg.MetadataResponse) (r Report, err error) {
	if encoded, ok := tagged(&resp.UnknownTags); ok {
		if err := json.Unmarshal(encoded, &r); err != nil {
			return Report{}, fmt.Errorf("decode the replication of topics: %w", err)
		}
	}
	return r, nil
}

func tagged(tags *kmsg.Tags) (value []byte, found bool) {
	tags.Each(func(tag uint32, v []byte) {
		if tag == reportTag {
			value, found = v, true
		}
	})
	return value, found
}

// Ask returns a broker's report on those of the topics that exist, or on all topics if none is named. It has the lags
// only of the loglets that this broker is a member of.
func Ask(ctx context.Context, broker kmsg.Requestor, topics ...string) (Report, error) {
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	Request(req)
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return Report{}, err
	}
	return Read(resp)
}

// ErrHiddenTopics is returned by CheckAllVisible.
var ErrHiddenTopics = errors.New("this login may not describe every topic, so some replicas would stay behind; grant it Describe on all topics")

// CheckAllVisible fails if ACLs hide topics from the client, which would then take a broker that has only those for empty.
func CheckAllVisible(ctx context.Context, broker kmsg.Requestor) error {
	r, err := Ask(ctx, broker)
	if err == nil && r.Hidden != nil && r.Hidden.Partitions > 0 {
		return ErrHiddenTopics
	}
	return err
}

// AddLags replaces each loglet with what its leader reports. A loglet whose leader does not answer stays as it is.
// It takes no client, because the server links this package.
func (r Report) AddLags(ctx context.Context, broker func(id int) kmsg.Requestor) {
	ctx, cancel := context.WithTimeout(ctx, leaderPatience)
	defer cancel()
	topicOf := map[uint64]string{} // one topic is enough to be told of a loglet
	for name, t := range r.Topics {
		for _, s := range t.Shares {
			topicOf[s.Loglet] = name
		}
	}
	led := map[int32][]*Loglet{}
	for i, l := range r.Loglets {
		if l.Leader >= 0 {
			led[l.Leader] = append(led[l.Leader], &r.Loglets[i])
		}
	}
	var asked sync.WaitGroup
	for leader, loglets := range led {
		topics := map[string]bool{}
		for _, l := range loglets {
			topics[topicOf[l.ID]] = true
		}
		asked.Go(func() {
			own, err := Ask(ctx, broker(int(leader)), slices.Collect(maps.Keys(topics))...)
			if err != nil {
				return // its members show as unknown, or as another member last heard of them
			}
			for _, l := range loglets {
				if at := slices.IndexFunc(own.Loglets, func(o Loglet) bool { return o.ID == l.ID }); at >= 0 {
					*l = own.Loglets[at]
				}
			}
		})
	}
	asked.Wait()
}
