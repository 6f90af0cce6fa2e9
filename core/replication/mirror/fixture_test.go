package mirror

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/test/must"
)

// surroundings stands in for a visit's source, its controller and the other brokers.
type surroundings struct {
	responses []kmsg.Response // of the source; the last one of a kind counts
	reports   []copier.Report
	rules     []controller.MirroredRule // that the controller has received
	topics    []controller.SourceTopic  // likewise
}

// surround connects a visit to a source that has the visit's layout, and gives these responses.
func surround(t *testing.T, v *visit, img *metadata.Image, responses ...kmsg.Response) *surroundings {
	t.Helper()
	layout := &kmsg.MetadataResponse{ClusterID: &v.layout.ClusterID, Brokers: make([]kmsg.MetadataResponseBroker, 1)}
	s := &surroundings{responses: append([]kmsg.Response{layout}, responses...)}
	for name, topic := range v.layout.Topics {
		partitions := make([]kmsg.MetadataResponseTopicPartition, len(topic.Partitions))
		layout.Topics = append(layout.Topics, kmsg.MetadataResponseTopic{Topic: &name, TopicID: topic.ID, Partitions: partitions})
		if !v.waiting[topic.ID] {
			s.reports = append(s.reports, copier.Report{ID: copier.ID{Topic: topic.ID}, Agreed: &copier.Agreement{}})
		}
	}
	client, err := source.Open(map[string]source.Config{"old": {Connect: func() (source.Conn, error) { return s, nil }}}, "old", 0)
	must.NoError(t, err)
	v.client, v.cfg.Images, v.cfg.Controller, v.cfg.Peers = client, fixedImage{img: img}, s, s
	return s
}

func (s *surroundings) Request(_ context.Context, _ int32, req kmsg.Request) (kmsg.Response, error) {
	for _, resp := range slices.Backward(s.responses) {
		if resp.Key() == req.Key() {
			return resp, nil
		}
	}
	return nil, errors.New("no answer")
}

func (s *surroundings) Close() {}

func (s *surroundings) Call(_ context.Context, _ int32, _, _ string, _, result any) ([]byte, error) {
	result.(*answer).Reports = s.reports
	return nil, nil
}

func (s *surroundings) ChangeMirror(_ context.Context, c controller.MirrorChange) (controller.MirrorOutcome, error) {
	s.rules, s.topics = append(s.rules, c.Rules...), append(s.topics, c.Topics...)
	return controller.MirrorOutcome{}, nil
}
