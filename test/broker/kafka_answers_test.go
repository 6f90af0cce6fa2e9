package broker_test

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/test/must"
)

// Only versions 8 to 10 of Metadata carry the cluster's authorized operations.
func TestClusterOperationsInMetadata(t *testing.T) {
	b := startBroker(t, nil)
	for asked, want := range map[bool]int32{true: 8096, false: math.MinInt32} {
		req := kmsg.NewPtrMetadataRequest()
		req.IncludeClusterAuthorizedOperations = asked
		for req.Version = 8; req.Version <= 10; req.Version++ {
			resp, _ := raw(t, b.addr, req).(*kmsg.MetadataResponse)
			if resp.AuthorizedOperations != want {
				t.Errorf("version %d, asked %t: got %d, want %d", req.Version, asked, resp.AuthorizedOperations, want)
			}
		}
	}
}

// Creating a topic and altering one accept and refuse the same values as Kafka.
func TestTopicSettingsAtCreateAndAlter(t *testing.T) {
	b := startBroker(t, nil)
	ctx, adm := within(t, 30*time.Second), kadm.NewClient(b.client(t))
	_, err := adm.CreateTopic(ctx, 1, 1, nil, "altered")
	must.NoError(t, err)
	for _, tt := range []struct {
		name, value string
		want        error
	}{
		{"compression.type", "gzip", nil},
		{"compression.type", "snappy", nil},
		{"compression.type", "lz4", nil},
		{"compression.type", "zstd", nil},
		{"compression.type", "uncompressed", nil},
		{"compression.type", "producer", nil},
		{"unclean.leader.election.enable", "False", nil},
		{"segment.bytes", "13", kerr.InvalidConfig},
	} {
		_, err := adm.CreateTopic(ctx, 1, 1, map[string]*string{tt.name: &tt.value}, "created-"+tt.value)
		if !errors.Is(err, tt.want) {
			t.Errorf("create with %s=%s: got %v, want %v", tt.name, tt.value, err, tt.want)
		}
		altered, err := adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: tt.name, Value: &tt.value}}, "altered")
		must.NoError(t, err)
		if err := altered[0].Err; !errors.Is(err, tt.want) {
			t.Errorf("alter to %s=%s: got %v, want %v", tt.name, tt.value, err, tt.want)
		}
	}
}
