//go:build integration

package console

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/quorate/quorate/test/must"
)

// state describes everything under the subject's name that a form can change, in sorted lines. It takes the metadata
// from node 1, which applies a change of its console before it answers the form.
func (s subject) state() []string {
	lines := slices.Concat(s.topicState(), s.groupState(), s.settingsState(), s.userState(), s.rulesState(), s.quotaState())
	slices.Sort(lines)
	return lines
}

func (s subject) topicState() []string {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &s.name}}
	resp, err := req.RequestWith(step(s.t), s.Kafka.Broker(1))
	must.NoError(s.t, err)
	topic := resp.Topics[0]
	if topic.ErrorCode == kerr.UnknownTopicOrPartition.Code {
		return nil
	}
	s.awaitTopic(s.t, s.name, true) // a new partition may have no open log yet
	starts, err := s.Admin.ListStartOffsets(step(s.t), s.name)
	must.NoError(s.t, err, starts.Error())
	ends, err := s.Admin.ListEndOffsets(step(s.t), s.name)
	must.NoError(s.t, err, ends.Error())
	lines := []string{fmt.Sprintf("topic %x with %d partitions", topic.TopicID, len(topic.Partitions))}
	ends.Each(func(end kadm.ListedOffset) {
		if end.Offset > 0 { // the client may not know a new partition yet
			lines = append(lines, fmt.Sprintf("partition %d from %d to %d", end.Partition, starts[s.name][end.Partition].Offset, end.Offset))
		}
	})
	return lines
}

func (s subject) groupState() (lines []string) {
	offsets, err := s.Admin.FetchOffsets(step(s.t), s.name)
	if !errors.Is(err, kerr.GroupIDNotFound) {
		must.NoError(s.t, err)
	}
	offsets.Each(func(o kadm.OffsetResponse) {
		lines = append(lines, fmt.Sprintf("offset %d in %s-%d", o.At, o.Topic, o.Partition))
	})
	return lines
}

func (s subject) settingsState() (lines []string) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: s.name}, {ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: s.name},
	}
	resp, err := req.RequestWith(step(s.t), s.Kafka.Broker(1))
	must.NoError(s.t, err)
	for _, resource := range resp.Resources {
		for _, c := range resource.Configs {
			if c.Value != nil {
				lines = append(lines, fmt.Sprintf("setting %v %s=%s", resource.ResourceType, c.Name, *c.Value))
			}
		}
	}
	return lines
}

func (s subject) userState() []string {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	req.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: s.name}}
	resp, err := req.RequestWith(step(s.t), s.Kafka.Broker(1))
	must.NoError(s.t, err)
	credentials := len(resp.Results[0].CredentialInfos)
	if credentials == 0 {
		return nil
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Node(1).Client), kgo.SASL(scram.Auth{User: s.name, Pass: password}.AsSha256Mechanism()))
	must.NoError(s.t, err)
	defer client.Close()
	must.NoError(s.t, client.Ping(step(s.t)))
	return []string{fmt.Sprintf("user with %d credentials and the usual password", credentials)}
}

func (s subject) rulesState() (lines []string) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.Principal = new("User:" + s.name)
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(step(s.t), s.Kafka.Broker(1))
	must.NoError(s.t, err)
	for _, resource := range resp.Resources {
		for _, rule := range resource.ACLs {
			lines = append(lines, fmt.Sprintf("rule %v %v on %v %s", rule.PermissionType, rule.Operation, resource.ResourceType, resource.ResourceName))
		}
	}
	return lines
}

func (s subject) quotaState() (lines []string) {
	req := kmsg.NewPtrDescribeClientQuotasRequest()
	req.Components = []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "user", Match: &s.name}}
	resp, err := req.RequestWith(step(s.t), s.Kafka.Broker(1))
	must.NoError(s.t, err)
	for _, entry := range resp.Entries {
		for _, quota := range entry.Values {
			lines = append(lines, fmt.Sprintf("quota %s=%v", quota.Key, quota.Value))
		}
	}
	return lines
}
