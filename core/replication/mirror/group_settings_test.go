package mirror

import (
	"context"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/test/must"
)

var ofWorkers = metadata.ResourceOf(metadata.GroupResource, "workers")

// groupScene is a visit whose controller changes the group "workers", but refuses a delivery limit of 20.
type groupScene struct {
	*visit
	t      *testing.T
	source *surroundings
}

// newGroupScene has the topic "pay" in a state of scene. It is enabled for dead letters, if it exists.
func newGroupScene(t *testing.T, state, here string) groupScene {
	v, img := scene(t, state, metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.BrokerResource, ""), Name: settings.DeadLetterPrefix, Value: new("p")})
	versions := &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.Produce.Int16(), MaxVersion: 12}}}
	s := groupScene{v, t, surround(t, v, img, versions)}
	v.cfg.Controller = s
	if _, exists := img.Topic("pay"); exists {
		s.apply(metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, "pay"), Name: settings.DeadLetterEnable, Value: new("true")})
	}
	s.setHere(here)
	return s
}

func (s groupScene) apply(rec metadata.Record) {
	d := metadata.NewDelta(s.cfg.Images.Current())
	must.NoError(s.t, d.ReplayAll([]metadata.Record{rec}))
	s.cfg.Images = fixedImage{img: d.Snapshot()}
}

func (s groupScene) setHere(list string) {
	for name, value := range settingsMap(strings.Fields(list)) {
		s.apply(metadata.ConfigRecord{Resource: ofWorkers, Name: name, Value: &value})
	}
}

func (s groupScene) ChangeMirror(_ context.Context, c controller.MirrorChange) (controller.MirrorOutcome, error) {
	out := controller.MirrorOutcome{Refused: make([]string, len(c.Groups))}
	for i, g := range c.Groups {
		for name, value := range g.Values {
			if value != nil && *value == "20" {
				out.Refused[i] = "out of bounds"
			} else if !c.DryRun {
				s.apply(metadata.ConfigRecord{Resource: ofWorkers, Name: name, Value: value})
			}
		}
	}
	return out, nil
}

// setThere gives the group settings at the source. A name that begins with ~ is a default of the brokers.
func (s groupScene) setThere(list string, code int16) {
	described := kmsg.DescribeConfigsResponseResource{ResourceName: "workers", ErrorCode: code}
	for name, value := range settingsMap(strings.Fields(list)) {
		c := kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: &value, Source: kmsg.ConfigSourceGroupConfig}
		if name, inherited := strings.CutPrefix(name, "~"); inherited {
			c.Name, c.Source = name, kmsg.ConfigSourceStaticBrokerConfig
		}
		described.Configs = append(described.Configs, c)
	}
	s.source.responses = append(s.source.responses, &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{described}})
}

func (s groupScene) copy(state mirrors.GroupState, dryRun bool) *groupCopy {
	g := newGroupCopy(&source.Group{Name: "workers", Share: true})
	g.status.State = state
	s.copyGroupSettings(s.t.Context(), []*groupCopy{g}, dryRun)
	return g
}

func (s groupScene) wantHere(list string) {
	s.t.Helper()
	if got := s.cfg.Images.Current().Config(ofWorkers); !maps.Equal(got, settingsMap(strings.Fields(list))) {
		s.t.Errorf("the group has %v, want %s", got, list)
	}
}

const (
	strict  = "share.isolation.level=read_committed"
	letters = settings.DeadLetterTopic + "=pay"
	copies  = settings.DeadLetterCopy + "=true"
	limit   = "share.delivery.count.limit="
)

func TestAGroupsSettingsAreCopiedOrNamed(t *testing.T) {
	for name, tt := range map[string]struct {
		topic, there, here string
		code               int16
		state              mirrors.GroupState
		want, caveat       string
	}{
		"plain settings":         {there: strict + " " + limit + "3", want: strict + " " + limit + "3"},
		"a mirrored topic":       {topic: "live", there: letters, want: letters, caveat: "until you promote pay"},
		"a promoted topic":       {topic: "promoted", there: letters, want: letters},
		"someone else's topic":   {topic: "own", there: letters + " " + strict, want: strict, caveat: letters + " is not copied (the topic of that name here"},
		"a missing topic":        {there: letters, want: letters, caveat: "pay does not exist here"},
		"another prefix":         {there: settings.DeadLetterTopic + "=x", want: settings.DeadLetterTopic + "=x", caveat: `does not begin with "p"`},
		"another topic here":     {topic: "own", there: settings.DeadLetterTopic + "=x " + copies, here: letters, want: letters, caveat: copies + " is not copied"},
		"another value here":     {there: limit + "3", here: limit + "4", want: limit + "4", caveat: `it is "4" here`},
		"only here":              {here: strict, want: strict},
		"a refused value":        {there: limit + "20 " + strict, want: strict, caveat: limit + "20 is not copied (out of bounds)"},
		"an invalid value":       {there: limit + "x", caveat: limit + "x is not copied"},
		"an unknown setting":     {there: "share.new=1", caveat: "no such setting"},
		"the same default":       {there: "~" + limit + "5"},
		"another default":        {there: "~" + limit + "7", caveat: "the default here is 5"},
		"a group that has moved": {there: strict, state: mirrors.Moved, caveat: "already consumes here"},
		"no permission":          {code: kerr.GroupAuthorizationFailed.Code, caveat: "lacks DescribeConfigs on group workers"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newGroupScene(t, tt.topic, tt.here)
			s.setThere(tt.there, tt.code)
			planned := s.copy(tt.state, true)
			s.wantHere(tt.here)
			copied := s.copy(tt.state, false)
			s.wantHere(tt.want)
			for _, g := range []*groupCopy{planned, copied} {
				must.NoError(t, g.err)
				wantText(t, strings.Join(g.status.Caveats(), "\n"), tt.caveat)
			}
		})
	}
}

func TestAGroupsSettingsFollowUnlessTheyWereChangedHere(t *testing.T) {
	s := newGroupScene(t, "", "")
	for _, step := range []struct{ there, here, want string }{
		{there: strict + " " + limit + "3", want: strict + " " + limit + "3"},
		{there: limit + "4", want: limit + "4"},
		{there: limit + "20", want: limit + "4"},
		{there: limit + "6", want: limit + "6"},
		{there: limit + "6", here: limit + "7", want: limit + "7"},
		{there: limit + "8", want: limit + "7"},
		{want: limit + "7"},
	} {
		s.setThere(step.there, 0)
		s.setHere(step.here)
		s.copy(mirrors.Copied, false)
		s.wantHere(step.want)
	}
}

func TestADeadLetterTopicThatAppearsLater(t *testing.T) {
	for name, tt := range map[string]struct{ source, want, caveat string }{
		"created by the operator":   {want: letters},
		"brought by another mirror": {source: "other", caveat: "not from this source"},
		"brought by a restore":      {source: metadata.RestoreSource, caveat: "not from this source"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newGroupScene(t, "", "")
			s.setThere(letters, 0)
			s.copy(mirrors.Copied, false)
			s.apply(metadata.TopicRecord{Name: "pay", ID: payID})
			s.apply(metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, "pay"), Name: settings.DeadLetterEnable, Value: new("true")})
			if tt.source != "" {
				s.apply(metadata.MirrorRecord{Source: tt.source})
				s.apply(metadata.MirrorTopicRecord{TopicID: payID, Source: tt.source})
			}
			for range 2 {
				wantText(t, strings.Join(s.copy(mirrors.Copied, false).status.Caveats(), "\n"), tt.caveat)
				s.wantHere(tt.want)
			}
		})
	}
}

func TestAGroupIsNotReadyWhileItsSettingsCannotBeRead(t *testing.T) {
	s := newGroupScene(t, "", "")
	if g := s.copy(mirrors.Copied, false); g.err == nil {
		t.Error("a source that does not answer is no error")
	}
	s.source.responses = append(s.source.responses, &kmsg.ApiVersionsResponse{})
	if g := s.copy(mirrors.Copied, false); g.err != nil || g.status.Advice() != "ready to move" {
		t.Errorf("a source without such settings: got %v and %q", g.err, g.status.Advice())
	}
}

func TestOnlyADeadLetterTopicGetsItsSwitch(t *testing.T) {
	for _, tt := range []struct{ earlier, theirs, want string }{
		{"", "true", "true"},
		{"", "false", ""},
		{settings.DeadLetterEnable + "=true", "false", "false"},
	} {
		v, img := scene(t, "live", copiedWith(tt.earlier))
		v.cfg.Images = fixedImage{img: img}
		theirs := settingsMap(strings.Fields("cleanup.policy=delete retention.bytes=-1 retention.ms=5 " + settings.DeadLetterEnable + "=" + tt.theirs))
		copied, err := v.settingsOf("pay", source.Settings{Values: theirs, Overridden: []string{settings.DeadLetterEnable}})
		if got := settingsMap(copied)[settings.DeadLetterEnable]; got != tt.want || err != nil || len(v.skipped) > 0 {
			t.Errorf("%+v: got %q, %v, and skipped %v", tt, got, err, v.skipped)
		}
	}
}
