package restoreplan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/test/must"
)

// configured returns a cluster with the topic "orders". Settings with the prefix "log." are for all brokers, and with "2:log."
// for broker 2.
func configured(t *testing.T, pairs string) *metadata.Image {
	records := orders(0, []int32{1}, 1)
	for pair := range strings.FieldsSeq(pairs) {
		name, value, _ := strings.Cut(pair, "=")
		resource := metadata.ResourceOf(metadata.TopicResource, "orders")
		if own, ok := strings.CutPrefix(name, "2:"); ok {
			name, resource = own, metadata.ResourceOfBroker(2)
		} else if strings.HasPrefix(name, "log.") {
			resource = metadata.ConfigResource{Type: metadata.BrokerResource}
		}
		records = append(records, metadata.ConfigRecord{Resource: resource, Name: name, Value: &value})
	}
	return imageOf(t, records...)
}

// wantExpiries checks the settings that would delete records, and that --keep gives them their safe values.
func wantExpiries(t *testing.T, in Input, want string) {
	t.Helper()
	plan, err := NewPlan(in)
	must.NoError(t, err)
	expiries := plan.Report(1).Expiries
	var got []string
	for _, e := range expiries {
		got, in.Keep = append(got, e.Setting+"="+e.Safe), []string{e.Keep}
	}
	if strings.Join(got, " ") != want || (Refusal(expiries) == nil) != (want == "") {
		t.Errorf("got %q and %v, want %q", got, Refusal(expiries), want)
	}
	plan, err = NewPlan(in)
	must.NoError(t, err, Refusal(plan.Report(1).Expiries))
	for _, e := range expiries {
		for _, s := range in.Surveys {
			if value, _, _ := plan.Image.TopicConfig("orders", plan.Image.BrokerConfig(s.Node, s.Defaults)).Value(e.Setting); value != e.Safe {
				t.Errorf("with --keep, %s is %s on node %d, want %s", e.Setting, value, s.Node, e.Safe)
			}
		}
	}
}

func TestARestoreMayNotKeepLess(t *testing.T) {
	const compact = "cleanup.policy=compact "
	for name, tt := range map[string]struct {
		file, present string
		static        metadata.Static
		want          string
	}{
		"no change":                 {file: "retention.ms=5", present: "retention.ms=5"},
		"a longer retention":        {file: "retention.ms=-1", present: "retention.ms=5"},
		"a shorter retention":       {file: "retention.ms=5", present: "retention.ms=6", want: "retention.ms=6"},
		"back to the default":       {present: "retention.ms=-1", want: "retention.ms=-1"},
		"back to a longer default":  {present: "retention.ms=999999999", static: metadata.Static{"log.retention.hours": "-1"}},
		"back to a shorter default": {present: "retention.ms=7200000", static: metadata.Static{"log.retention.hours": "1"}, want: "retention.ms=7200000"},
		"a size":                    {file: "retention.bytes=5", want: "retention.bytes=-1"},
		"a default of all brokers":  {file: "log.retention.ms=5", present: "log.retention.ms=-1", want: "retention.ms=-1"},
		"a default of one broker":   {file: "2:log.retention.ms=5", want: "retention.ms=604800000"},
		"an overridden default":     {file: "log.retention.ms=5 retention.ms=9", present: "retention.ms=9"},
		"deletion begins":           {present: compact, want: "cleanup.policy=compact"},
		"deletion without a limit":  {file: "retention.ms=-1", present: compact},
		"compaction begins":         {file: "log.cleanup.policy=compact", want: "cleanup.policy=delete"},
		"a limit without deletion":  {file: compact + "retention.ms=5", present: compact},
		"compaction is sooner":      {file: compact, present: compact + "min.compaction.lag.ms=9", want: "min.compaction.lag.ms=9"},
		"tombstones go sooner":      {file: compact + "delete.retention.ms=9", present: compact, want: "delete.retention.ms=86400000"},
		"a policy and its limit":    {file: "log.cleanup.policy=compact", present: "log.retention.ms=-1", want: "cleanup.policy=delete retention.ms=-1"},
	} {
		t.Run(name, func(t *testing.T) {
			surveys := surveysOf(t, []int32{1, 2, 3}, configured(t, tt.present), own(1, 0, 5))
			for i := range surveys {
				surveys[i].Defaults = RetentionDefaults(tt.static)
			}
			wantExpiries(t, Input{File: configured(t, tt.file), Surveys: surveys}, tt.want)
		})
	}
}

func TestRecordsStandInForLostSettings(t *testing.T) {
	const day = 24 * time.Hour
	for _, tt := range []struct {
		file  string
		age   time.Duration
		bytes int64
		want  string
	}{
		{"", 6 * day, 0, ""},
		{"", -day, 0, ""},
		{"", 8 * day, 0, "retention.ms=-1"},
		{"cleanup.policy=compact", 8 * day, 0, ""},
		{"retention.bytes=100 segment.bytes=50", 0, 150, ""},
		{"retention.bytes=100 segment.bytes=50", 0, 200, "retention.bytes=-1"},
	} {
		for name, present := range map[string]*metadata.Image{"no metadata": nil, "a deleted topic": imageOf(t)} {
			t.Run(fmt.Sprint(name, tt), func(t *testing.T) {
				surveys := surveysOf(t, []int32{1, 2, 3}, present, own(1, 0, 5, func(c *partitiondirs.Copy) { c.Bytes, c.Own = tt.bytes, present == nil }))
				surveys[0].Oldest = map[string]int64{"orders-0": clock.Add(-tt.age).UnixMilli()}
				wantExpiries(t, Input{File: configured(t, tt.file), Surveys: surveys}, tt.want)
			})
		}
	}
}

// agreedOn adds to a cluster that all its config files have these lines, and the values that result.
func agreedOn(t *testing.T, img *metadata.Image, file metadata.Static) *metadata.Image {
	d := metadata.NewDelta(img)
	for b := range img.Brokers() {
		must.NoError(t, d.Replay(metadata.FileRecord(b.ID, b.Incarnation, file)))
	}
	values, _ := d.Snapshot().Agree(true)
	must.NoError(t, d.Replay(metadata.AgreedRecord(values)))
	return d.Snapshot()
}

func TestAgreedValuesFollowTheConfigFiles(t *testing.T) {
	short, long := metadata.Static{"log.retention.hours": "1"}, metadata.Static{"log.retention.hours": "-1"}
	for name, tt := range map[string]struct {
		saved, last, now metadata.Static // the config files
		present, want    string
	}{
		"the files were lengthened":        {short, long, long, "", ""},
		"the files are shortened now":      {long, long, short, "", ""},
		"a value for all brokers goes":     {short, short, short, "log.retention.ms=-1", "retention.ms=-1"},
		"a topic's value goes":             {long, long, short, "retention.ms=-1", "retention.ms=-1"},
		"the files have not yet agreed":    {short, short, long, "retention.ms=-1", "retention.ms=-1"},
		"a topic's value is needless, too": {short, long, long, "retention.ms=-1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			surveys := surveysOf(t, []int32{1, 2, 3}, agreedOn(t, configured(t, tt.present), tt.last), own(1, 0, 5))
			for i := range surveys {
				surveys[i].Defaults = RetentionDefaults(tt.now)
			}
			wantExpiries(t, Input{File: agreedOn(t, configured(t, ""), tt.saved), Surveys: surveys}, tt.want)
		})
	}
	plan, err := NewPlan(Input{File: agreedOn(t, configured(t, ""), short), Surveys: surveysOf(t, []int32{1, 2, 3}, nil)})
	if must.NoError(t, err); plan.Image.HasFiles() {
		t.Errorf("without present metadata, got the archive's values %v", plan.Image.Agreed())
	}
}

func TestOffsetsKeepTheirLongerLifetime(t *testing.T) {
	const name = "offsets.retention.minutes"
	with := func(value string) *metadata.Image {
		return imageOf(t, metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: name, Value: &value})
	}
	for _, images := range [][2]*metadata.Image{{imageOf(t), with("99999")}, {with("5"), with("99999")}, {with("99999"), with("5")}} {
		plan, err := NewPlan(Input{File: images[0], Surveys: surveysOf(t, []int32{1, 2, 3}, images[1])})
		must.NoError(t, err)
		if got := plan.Image.BrokerConfig(1, nil).Int64(name); got != 99999 {
			t.Errorf("got %d minutes, want the longer value", got)
		}
	}
}

// The files have never agreed, so nothing is deleted until an operator corrects one of them.
func TestProvisionalRetentionProtectsNoTopic(t *testing.T) {
	fileOf := func(node int32) metadata.Static { return metadata.Static{"log.retention.hours": fmt.Sprint(node)} }
	present := configured(t, "retention.ms=-1")
	d := metadata.NewDelta(present)
	for b := range present.Brokers() {
		must.NoError(t, d.Replay(metadata.FileRecord(b.ID, b.Incarnation, fileOf(b.ID))))
	}
	surveys := surveysOf(t, []int32{1, 2, 3}, d.Snapshot(), own(1, 0, 5))
	for i := range surveys {
		surveys[i].Defaults = fileOf(surveys[i].Node)
	}
	wantExpiries(t, Input{File: configured(t, ""), Surveys: surveys}, "retention.ms=-1")
}

func TestAbsentNodeStillUpholdsALifetime(t *testing.T) {
	const name = "offsets.retention.minutes"
	surveys := surveysOf(t, []int32{1, 2}, agreedOn(t, imageOf(t), metadata.Static{name: "99999"}))
	for i := range surveys {
		surveys[i].Defaults = metadata.Static{}
	}
	file := imageOf(t, metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: name, Value: new("20000")})
	plan, err := NewPlan(Input{File: file, Surveys: surveys})
	must.NoError(t, err)
	if got := plan.Image.BrokerConfig(1, nil).Int64(name); got != 99999 {
		t.Errorf("got %d minutes, want the present value", got)
	}
}
