package aside

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol/adminrpc"
)

func TestRecordsThatWouldExpire(t *testing.T) {
	now := time.Now()
	for name, tt := range map[string]struct {
		age      time.Duration
		settings map[string]string
		want     string
	}{
		"six days old":      {6 * 24 * time.Hour, nil, "<nil>"},
		"eight days old":    {8 * 24 * time.Hour, nil, "-c retention.ms=-1"},
		"no retention":      {8 * 24 * time.Hour, map[string]string{"retention.ms": "-1"}, "<nil>"},
		"the broker's time": {8 * 24 * time.Hour, map[string]string{"message.timestamp.type": "LogAppendTime"}, "<nil>"},
		"no timestamp":      {now.Sub(time.UnixMilli(-1)), nil, "<nil>"},
		"too large":         {0, map[string]string{"retention.bytes": "10"}, "-c retention.bytes=-1"},
	} {
		l := newLoad()
		l.add(&kgo.Record{Timestamp: now.Add(-tt.age)})
		l.add(&kgo.Record{Timestamp: now})
		if got := fmt.Sprint(l.check("t", metadata.TopicConfig{}.With(tt.settings), now)); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

// The entry has k=a at time 10 and k=b at time 20. It was cut at offset 5.
func TestRecordsThatWouldUndoLaterWrites(t *testing.T) {
	const replaces, revives = "newer values of 1 key", "could bring back 1 key"
	has := func(offset, timestamp int64, key string, value []byte) records.Record {
		return records.Record{Offset: offset, Timestamp: timestamp, Key: []byte(key), Value: value}
	}
	for name, tt := range map[string]struct {
		record   records.Record
		complete bool
		horizon  int64
		want     string
	}{
		"an older value":                {has(4, 5, "k", []byte("x")), false, 99, "<nil>"},
		"a later timestamp":             {has(4, 30, "k", []byte("x")), true, 0, replaces},
		"a later offset":                {has(5, 5, "k", []byte("x")), true, 0, replaces},
		"a later tombstone":             {has(5, 30, "k", nil), true, 0, replaces},
		"the same value":                {has(5, 30, "k", []byte("b")), true, 0, "<nil>"},
		"an interrupted command":        {has(5, 10, "k", []byte("a")), true, 0, "<nil>"},
		"the first value written again": {has(5, 30, "k", []byte("a")), true, 0, replaces},
		"another key":                   {has(5, 30, "other", nil), true, 99, "<nil>"},
		"tombstones are still there":    {has(5, 30, "other", nil), false, 15, "<nil>"},
		"a tombstone may be gone":       {has(5, 30, "other", nil), false, 25, revives},
	} {
		c := newKeyCheck(5)
		c.add(&kgo.Record{Key: []byte("k"), Value: []byte("a"), Timestamp: time.UnixMilli(10)}, false)
		c.add(&kgo.Record{Key: []byte("k"), Value: []byte("b"), Timestamp: time.UnixMilli(20)}, true)
		c.compare(&tt.record)
		if got := fmt.Sprint(c.check("t", tt.complete, tt.horizon)); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestDefaultsThatAreNotAgreed(t *testing.T) {
	for name, tt := range map[string]struct {
		provisional  map[string]string
		checksExpiry bool
		want         string
	}{
		"all are agreed":       {nil, true, "<nil>"},
		"a retention":          {map[string]string{"retention.ms": "-1"}, true, "'quorate topic alter t -c retention.ms=-1'"},
		"expiry is accepted":   {map[string]string{"retention.ms": "-1"}, false, "<nil>"},
		"compaction may begin": {map[string]string{"cleanup.policy": "delete"}, false, "-c cleanup.policy=delete"},
	} {
		if got := fmt.Sprint(checkAgreed("t", tt.provisional, tt.checksExpiry)); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

// clockBroker answers with its cluster's time, or with an error code.
type clockBroker struct {
	time time.Time
	code int16
}

func (b clockBroker) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	body, err := json.Marshal(diagnosis.View{Time: b.time})
	return adminrpc.Response(b.code, body), err
}

func TestAgeIsJudgedByTheLaterClock(t *testing.T) {
	now := time.Now()
	ahead := now.AddDate(1, 0, 0)
	for b, want := range map[clockBroker]time.Time{
		{time: ahead}: ahead, {time: now.AddDate(-1, 0, 0)}: now, {}: now, {code: kerr.ClusterAuthorizationFailed.Code}: now,
	} {
		if got, err := laterTime(t.Context(), b); err != nil || got.Sub(want).Abs() > time.Hour {
			t.Errorf("%+v: got %v, %v, want %v", b, got, err, want)
		}
	}
}
