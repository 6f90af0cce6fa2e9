package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

// startWith registers another process of each broker.
func (r *trial) startWith(t *testing.T, file metadata.Static, ids ...int32) {
	t.Helper()
	for _, id := range ids {
		req := kmsg.NewPtrBrokerRegistrationRequest()
		req.BrokerID, req.ClusterID, req.Features = id, "test", features()
		req.IncarnationID = metadata.UUID{byte(r.delta.NextBrokerEpoch())}
		setFile(&req.UnknownTags, file)
		wantCode(t, "register", code(r.brokers.registerBroker(req).resp.(*kmsg.BrokerRegistrationResponse).ErrorCode), protocol.None)
	}
}

func (r *trial) setForAll(name, value string) error {
	all := metadata.ConfigResource{Type: metadata.BrokerResource}
	return r.settings.alterConfig(all, []change{{name: name, value: &value}}, map[metadata.ConfigResource]bool{}, false)
}

func (r *trial) wantAgreed(t *testing.T, name, want string) {
	t.Helper()
	got, ok := r.delta.Snapshot().Agreed()[name]
	if !ok {
		got = "none"
	}
	if got != want {
		t.Errorf("the agreed %s is %s, want %s", name, got, want)
	}
}

func TestFirstAgreementAwaitsTheMembers(t *testing.T) {
	var members []int32
	r := testRound(imageAt(t, latest), func(c *Config) { c.Members = func() []int32 { return members } })
	file := metadata.Static{"log.retention.bytes": "5"}
	r.startWith(t, file, 1)
	r.wantAgreed(t, "log.retention.bytes", "none")
	members = []int32{1, 2}
	r.startWith(t, file, 1)
	r.wantAgreed(t, "log.retention.bytes", "none")
	r.startWith(t, file, 2)
	r.wantAgreed(t, "log.retention.bytes", "5")
}

func TestBrokerThatIsDownHoldsAChange(t *testing.T) {
	r := testRound(imageAt(t, latest))
	r.startWith(t, metadata.Static{"log.retention.bytes": "5"}, 1, 2)
	r.startWith(t, metadata.Static{}, 1)
	r.wantAgreed(t, "log.retention.bytes", "5")
	if err := r.brokers.unregister(2); err != nil {
		t.Fatal(err)
	}
	r.wantAgreed(t, "log.retention.bytes", "-1")
	if r.delta.Snapshot().Defines(metadata.RemoveFileRecord(2)) {
		t.Error("the file of the unregistered broker is kept")
	}
}

func TestHeartbeatReportsTheFile(t *testing.T) {
	r := testRound(image(t, brokerRecords(1)...))
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.BrokerID, req.BrokerEpoch = 1, 1
	setFile(&req.UnknownTags, metadata.Static{"wal.sync": "os", "wal.dir": "/own"})
	r.brokers.heartbeat(req)
	r.wantAgreed(t, "wal.sync", "os")
	if img := r.delta.Snapshot(); len(img.File(1)) != 1 || unrecordedFile(img, req) != nil {
		t.Errorf("got the file %v, want only its cluster setting", img.File(1))
	}
}

func TestFilesOverruleAccessSetAtRunTime(t *testing.T) {
	r := testRound(imageAt(t, latest))
	r.startWith(t, metadata.Static{settings.SuperUsers: "User:first"}, 1, 2)
	if err := r.setForAll(settings.SuperUsers, "User:lost"); err != nil {
		t.Fatal(err)
	}
	r.startWith(t, metadata.Static{settings.SuperUsers: "User:first"}, 1, 2)
	r.startWith(t, metadata.Static{}, 1, 2)
	legacy := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
	r.settings.alterConfigs(&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{legacy}})
	r.startWith(t, metadata.Static{settings.SuperUsers: "User:new"}, 1)
	r.wantAgreed(t, settings.SuperUsers, "User:lost")
	r.startWith(t, metadata.Static{settings.SuperUsers: "User:new"}, 2)
	r.wantAgreed(t, settings.SuperUsers, "User:new")
}

func TestSettingClusterSettings(t *testing.T) {
	for _, tt := range []struct {
		level             int16
		name, value, want string
	}{
		{latest, "log.retention.hours", "-1", ""},
		{latest, "log.retention.hours", "0", "would delete the records"},
		{latest, settings.MappingRules, "RULE:(/x/", "missing closing"},
		{latest, "num.partitions", "2", "Cannot update these configs dynamically"},
		{latest - 1, "log.retention.ms", "-1", ""},
		{latest - 1, settings.Authorizer, "true", "quorate cluster upgrade"},
	} {
		err := testRound(imageAt(t, tt.level)).setForAll(tt.name, tt.value)
		if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s=%s at level %d: got %v, want %q", tt.name, tt.value, tt.level, err, tt.want)
		}
	}
}

func TestUnregisteringShortensNoRetention(t *testing.T) {
	r := testRound(imageAt(t, latest))
	r.startWith(t, metadata.Static{"log.retention.hours": "-1"}, 1)
	r.startWith(t, metadata.Static{}, 2, 3)
	if err := r.brokers.unregister(1); err == nil || !strings.Contains(err.Error(), "quorate broker config set") {
		t.Fatalf("got %v, want a refusal", err)
	}
	if err := r.setForAll("log.retention.ms", "-1"); err != nil {
		t.Fatal(err)
	}
	if err := r.brokers.unregister(1); err != nil {
		t.Fatal(err)
	}
	r.wantAgreed(t, "log.retention.ms", "-1")
}
