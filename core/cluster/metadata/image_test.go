package metadata

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/core/cluster/quota"
)

func TestPartitionsOutOfRangeDoNotExist(t *testing.T) {
	img := mustImage(t, Empty(), baseRecords()...)
	for n, want := range map[int32]bool{-1: false, 0: true, 1: true, 2: false} {
		_, _, led := img.LeaderFor("orders", n)
		if found := img.Partition(orders, n) != nil; found != want || led != want {
			t.Errorf("partition %d: found %v, has a leader %v; want %v", n, found, led, want)
		}
	}
}

func TestOnlyBrokerNamesAreNormalized(t *testing.T) {
	for want, r := range map[string]ConfigResource{
		"broker 1":          ResourceOf(BrokerResource, "01"),
		"all brokers":       ResourceOf(BrokerResource, ""),
		"topic 01":          ResourceOf(TopicResource, "01"),
		"client metrics 01": ResourceOf(ClientMetricsResource, "01"),
	} {
		if got := r.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestConfigNamesListsOneType(t *testing.T) {
	img := mustImage(t, Empty(), append(baseRecords(), ConfigRecord{Resource: ConfigResource{ClientMetricsResource, "apps"}, Name: "metrics", Value: new("*")})...)
	if got := img.ConfigNames(ClientMetricsResource); !slices.Equal(got, []string{"apps"}) {
		t.Errorf("got %v, want [apps]", got)
	}
}

func TestRecordsOmitUnsetValues(t *testing.T) {
	want := []Record{BrokerEpochRecord{Next: 1}, ClientQuotaRecord{Entity: quota.Entity{User: quota.Default}, Kind: quota.Produce, Rate: 1000}}
	if d := cmp.Diff(want, mustImage(t, Empty(), want...).Records()); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestCredentialsBelongToOneMechanism(t *testing.T) {
	for stored, size := range map[ScramMechanism]int{ScramSHA256: 32, ScramSHA512: 64} {
		credential := NewScramCredential(stored, []byte("salt"), []byte("password"), 4096)
		img := mustImage(t, Empty(), ScramCredentialRecord{User: "a", Mechanism: stored, Credential: &credential})
		for _, m := range ScramMechanisms {
			if c, ok := img.ScramCredential("a", m); ok != (m == stored) || ok && len(c.StoredKey) != size {
				t.Errorf("stored %v, asked for %v: found %v, with a key of %d bytes", stored, m, ok, len(c.StoredKey))
			}
		}
	}
}
