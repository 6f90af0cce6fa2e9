package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

func TestAnInternalTopicIsDeletedOnlyOnPurpose(t *testing.T) {
	for _, internal := range settings.InternalTopics {
		for how, req := range map[string]*kmsg.DeleteTopicsRequest{
			"in an old version": {TopicNames: []string{internal.Name}},
			"by name":           {Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &internal.Name}}},
			"by id":             {Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: orders}}},
		} {
			r := testRound(image(t, append(brokerRecords(1), topicRecords(internal.Name, orders, on(1, []int32{1}, 1))...)...))
			for _, want := range []protocol.ErrorCode{protocol.InvalidTopicException, protocol.None} {
				got := code(r.topics.deleteTopics(req).Topics[0].ErrorCode)
				if _, exists := r.delta.Topic(internal.Name); got != want || exists == (want == protocol.None) {
					t.Errorf("%s %s: got %v, exists %t, want %v", internal.Name, how, got, exists, want)
				}
				AcceptLoss(req)
			}
		}
	}
}
