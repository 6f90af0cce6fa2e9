package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func setConfig(r *trial, kind metadata.ResourceType, resource, name, value string) protocol.ErrorCode {
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceType(kind), ResourceName: resource,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}}
	return code(r.settings.incrementalAlterConfigs(req).Resources[0].ErrorCode)
}

// Kafka refuses these values, but a release accepted them.
func TestMinimumCompactionLagMayExceedTheMaximum(t *testing.T) {
	r := testRound(image(t, topicRecords("orders", orders)...))
	broker, topic := metadata.BrokerResource, metadata.TopicResource
	wantCode(t, "the cluster's minimum", setConfig(r, broker, "", "log.cleaner.min.compaction.lag.ms", "500"), protocol.None)
	wantCode(t, "the cluster's maximum", setConfig(r, broker, "", "log.cleaner.max.compaction.lag.ms", "400"), protocol.None)
	wantCode(t, "a topic's minimum", setConfig(r, topic, "orders", "min.compaction.lag.ms", "501"), protocol.None)
	wantCode(t, "a topic's maximum", setConfig(r, topic, "orders", "max.compaction.lag.ms", "499"), protocol.None)
}

// Records cannot hold invalid UTF-8. The other decisions of the round must not be dropped with them.
func TestInvalidUTF8FailsOnlyItsOwnRequest(t *testing.T) {
	r := emptyRound(t)
	wantCode(t, "a Latin-1 name", setConfig(r, metadata.ClientMetricsResource, "caf\xe9", "metrics", "*"), protocol.InvalidRequest)
	wantCode(t, "a UTF-8 name", setConfig(r, metadata.ClientMetricsResource, "café", "metrics", "*"), protocol.None)
	if payloads, err := r.payloads(); err != nil || len(payloads) != 1 {
		t.Errorf("got %d proposals, %v; want 1", len(payloads), err)
	}
}

func TestAppendRefusesLongString(t *testing.T) {
	resource := metadata.ConfigResource{Type: metadata.ClientMetricsResource, Name: "all"}
	now := map[string]string{"metrics": strings.Repeat("a", 32765)}
	for added, fits := range map[string]bool{"b": true, "bb": false} {
		c := change{name: "metrics", op: kmsg.IncrementalAlterConfigOpAppend, value: &added}
		if _, err := c.result(resource, now); (err == nil) != fits {
			t.Errorf("append %q: %v", added, err)
		}
	}
}
