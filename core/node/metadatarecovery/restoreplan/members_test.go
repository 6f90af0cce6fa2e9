package restoreplan

import (
	"errors"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/test/must"
)

func TestMembers(t *testing.T) {
	for _, tt := range []struct {
		name, backend string
		// One letter for each node: a member, an observer, or an empty disk with the role auto, Voter or Observer.
		nodes string
		want  []int32
	}{
		{"observers stay observers", "etcd-raft", "momom", []int32{1, 3, 5}},
		{"empty disks fill up to five", "etcd-raft", "eeeemmo", []int32{1, 2, 3, 5, 6}},
		{"roles", "etcd-raft", "OmmmmmV", []int32{2, 3, 4, 5, 6, 7}},
		{"only observers are left", "etcd-raft", "ooooooo", []int32{1, 2, 3, 4, 5}},
		{"solo", "solo", "Vem", []int32{3}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in := Input{File: imageOf(t)}
			for i, kind := range tt.nodes {
				s := Survey{Node: int32(i + 1), Clock: clock, Backend: tt.backend, Observer: kind == 'o', Role: map[rune]string{'V': "voter", 'O': "observer"}[kind]}
				if kind == 'm' || kind == 'o' {
					s.Replica = uint64(s.Node)
				}
				in.Surveys = append(in.Surveys, s)
			}
			p, err := NewPlan(in)
			must.NoError(t, err)
			var got []int32
			for _, m := range p.Members {
				got = append(got, m.BrokerID)
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("got members %v, want %v", got, tt.want)
			}
		})
	}
}

func TestBackendOfTheNewLog(t *testing.T) {
	content := copyAt(t, 1, 1, 1).Metadata
	for name, surveys := range map[string][]Survey{
		"a later generation, despite a lower term": {{Backend: "old", Log: &Position{Term: 9}, Metadata: content}, {Backend: "new", Log: &Position{Generation: 1, Term: 3}, Metadata: content}},
		"no log can be read":                       {{Replica: 1, Backend: "old"}, {Replica: 2, Backend: "new", Generation: 1}},
		"data counts, not a config file":           {{Backend: "old"}, {Replica: 2, Backend: "new"}, {Replica: 3, Backend: "old", Observer: true}},
	} {
		kept, err := chooseHistory(surveys, nil)
		must.NoError(t, err)
		if got, err := backendOf(kept, surveys); got != "new" || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
	if _, err := backendOf(history{}, []Survey{{Backend: "one"}, {Backend: "other"}}); !errors.Is(err, ErrDisagree) {
		t.Errorf("empty disks with different backends: got %v", err)
	}
}

// A file that was saved during a switch and a drain brings back neither.
func TestConfigFilesChooseTheBackendIfTheyAgree(t *testing.T) {
	member := func(configured string) Survey { return Survey{Replica: 1, Backend: "old", Configured: configured} }
	observer := Survey{Replica: 9, Observer: true, Configured: "other"}
	for name, tt := range map[string]struct {
		surveys []Survey
		want    string
	}{
		"all agree":                   {[]Survey{member("new"), member("new")}, "new"},
		"one file is unchanged":       {[]Survey{member("new"), member("old")}, "old"},
		"one file names no backend":   {[]Survey{member("new"), member("")}, "old"},
		"an observer does not count":  {[]Survey{member("new"), observer}, "new"},
		"an empty disk counts":        {[]Survey{member("new"), {Backend: "other", Configured: "other"}}, "old"},
		"only observers are left":     {[]Survey{observer}, "other"},
		"solo takes a single member":  {[]Survey{member("solo"), observer}, "solo"},
		"but not two":                 {[]Survey{member("solo"), member("solo")}, "old"},
		"the logs' backends conflict": {[]Survey{member("new"), {Replica: 2, Backend: "older", Configured: "new"}}, "new"},
	} {
		p := &Plan{in: Input{Surveys: tt.surveys}}
		if err := p.chooseBackend(); err != nil || p.Backend != tt.want || p.Configured != (tt.want != "old") {
			t.Errorf("%s: got %q (configured: %t), %v; want %q", name, p.Backend, p.Configured, err, tt.want)
		}
	}
}

func TestCordonsAndSwitchesAreNotRestored(t *testing.T) {
	cordon := func(id int32) metadata.Record {
		return metadata.ConfigRecord{Resource: metadata.ResourceOfBroker(id), Name: settings.Cordon, Value: new("*")}
	}
	file := imageOf(t, cordon(1), metadata.SwitchRecord{Highest: 1, Step: metadata.Frozen})
	p, err := NewPlan(Input{File: file, Surveys: surveysOf(t, []int32{1, 2, 3}, imageOf(t, cordon(2)))})
	must.NoError(t, err)
	if img := p.Image; img.BrokerConfig(1, nil).Cordoned() || !img.BrokerConfig(2, nil).Cordoned() || img.Switch.Highest != 0 {
		t.Errorf("got %+v", img.Records())
	}
}
