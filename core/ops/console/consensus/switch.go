package consensus

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/adminclient/switchstatus"
)

// switchView is a switch of backends that is running or has been asked for.
type switchView struct {
	switchstatus.Status
	Steps   []stepView
	Waiting string // the nodes that the step waits for
	Asked   string // which nodes ask for which backend, if no step is running
}

type stepView struct {
	Name, Meaning string
	Done, Current bool
}

// describeSwitch returns nil while all is quiet. The leader conducts a switch and knows the most, but there is none at
// the hand-over.
func describeSwitch(all nodes) *switchView {
	ref := reference(all)
	v := switchView{Status: ref.Switch}
	for _, n := range all.answered {
		if s := n.Log.Switch; !leads(ref) && (s.StepNumber() > v.StepNumber() || !v.Open()) {
			v.Status = s
		}
	}
	if !v.Open() {
		return nil
	}
	for i, step := range switchstatus.Steps {
		v.Steps = append(v.Steps, stepView{Name: step.Name, Meaning: step.Meaning, Done: i+1 < v.StepNumber(), Current: i+1 == v.StepNumber()})
	}
	if len(v.WaitingFor) > 0 {
		v.Waiting = switchstatus.Nodes(v.WaitingFor)
	}
	if v.Step == "" {
		var wished []string
		for _, backend := range slices.Compact(slices.Sorted(maps.Values(v.Wishes))) {
			wished = append(wished, v.Name(backend))
		}
		v.From, v.To = ref.Name, strings.Join(wished, " or ")
		v.Asked = v.Lines()[0]
	}
	v.From, v.To = v.Name(v.From), v.Name(v.To)
	return &v
}
