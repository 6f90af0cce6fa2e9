package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// Memory used by parts of a response, in bytes, before and after encoding.
const (
	topicAnswer     = 250
	partitionAnswer = 200
	settingAnswer   = 300
)

// answerBytes estimates the memory of a response that may be far larger than its request. It
// returns 0 for all other responses.
func (p *pipeline) answerBytes(req kmsg.Request) (bytes int) {
	img := p.images.Current()
	count := func(t *metadata.Topic) { bytes += topicAnswer + partitionAnswer*len(t.Partitions) }
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		if everyTopic(req) {
			for t := range img.Topics() {
				count(t)
			}
			return bytes
		}
		for _, asked := range req.Topics {
			t, ok := img.TopicByID(asked.TopicID)
			if asked.Topic != nil {
				t, ok = img.Topic(*asked.Topic)
			}
			if ok {
				count(t)
			} else {
				bytes += topicAnswer
			}
		}
	case *kmsg.DescribeTopicPartitionsRequest:
		return len(req.Topics)*topicAnswer + p.self.pageSize(img, req)*(topicAnswer+partitionAnswer)
	case *kmsg.DescribeACLsRequest:
		return img.ACLs().Len() * settingAnswer
	case *kmsg.DescribeClientQuotasRequest:
		return len(img.Quotas()) * settingAnswer
	case *kmsg.DescribeConfigsRequest:
		return len(req.Resources) * len(settings.Topics) * settingAnswer
	}
	return bytes
}
