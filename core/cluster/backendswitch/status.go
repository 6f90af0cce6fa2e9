package backendswitch

import (
	"encoding/json"
	"maps"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// The steps of a switch, as operators see them.
const (
	StepPrepare  = "prepare"
	StepFreeze   = "freeze"
	StepCopy     = "copy"
	StepHandOver = "hand-over"
	StepBegin    = "begin"
	StepRetire   = "retire"
)

// stepAbort is the name of the record that gives a switch up.
const stepAbort = "abort"

// stepThatRecords returns the step whose record is s.
func stepThatRecords(s metadata.Switch) string {
	switch {
	case s.Step == metadata.Prepared:
		return StepPrepare
	case s.Step == metadata.Frozen:
		return StepFreeze
	case s.Step == metadata.HandedOver:
		return StepHandOver
	case s.Step == metadata.Begun:
		return StepBegin
	case s.Generation == s.Highest:
		return StepRetire
	default:
		return stepAbort
	}
}

// Status describes the wish for another backend and the switch to it. It is zero if there is neither.
type Status struct {
	// Wishes has the members whose config file names another backend than the one that they run.
	Wishes map[int32]string `json:"wishes,omitempty"`
	From   string           `json:"from,omitempty"`
	// To is empty while the wishes differ.
	To string `json:"to,omitempty"`
	// Step is empty unless a switch is under way.
	Step string `json:"step,omitempty"`
	// WaitingFor lists the nodes that hold up the step, or the start of the switch.
	WaitingFor []int32 `json:"waiting_for,omitempty"`
	// Blocked is why no switch starts.
	Blocked string `json:"blocked,omitempty"`
	// Checking reports that Blocked only names nodes that are checking the backend, which needs no operator.
	Checking bool `json:"checking,omitempty"`
	// GivenUp is why the last attempt to switch to To was given up.
	GivenUp string `json:"given_up,omitempty"`
}

// notice is the controller's answer to heartbeats, while it has anything to say.
type notice struct {
	Status
	// RefusedReloads has the reason of each member whose last reload has not taken effect.
	RefusedReloads map[int32]string `json:"refused_reloads,omitempty"`
	// Plugins has the names that the plugins of the wished backends report.
	Plugins map[string]string `json:"plugins,omitempty"`
}

// report is what a member's heartbeat says while it has a wish or a refused reload, or a switch is under way.
type report struct {
	Replica uint64 `json:"replica"`
	// Generation is the current generation on the member's disk.
	Generation    uint64 `json:"generation"`
	Wish          Wish   `json:"wish,omitzero"` // zero if the member runs the backend that it wishes
	RefusedReload string `json:"refused_reload,omitempty"`
	progress
}

// maxProblemBytes bounds a plugin's text in heartbeats and in the metadata.
const maxProblemBytes = 1000

func shorten(text string) string {
	if len(text) > maxProblemBytes {
		text = text[:maxProblemBytes] + "…"
	}
	return strings.ToValidUTF8(text, "?")
}

// Switch returns the status that the controller sent last, corrected by this node's image and its own wish.
func (l *Log) Switch() Status {
	var s Status
	if told := l.told.Load(); told != nil {
		s = told.Status
	}
	img, _ := l.image.Get()
	s = s.reconciled(img.Switch)
	wishes := map[int32]string{}
	maps.Copy(wishes, s.Wishes)
	delete(wishes, l.cfg.BrokerID)
	if k, _ := l.current.Get(); k != nil {
		if wish := l.wish(k); wish.Backend != "" {
			wishes[l.cfg.BrokerID] = wish.Backend
		}
	}
	s.Wishes = nil
	if len(wishes) > 0 {
		s.Wishes = wishes
	}
	return s
}

// Plugins returns the names that plugins report, for the backends that run on this node or are wished for.
func (l *Log) Plugins() map[string]string {
	plugins := map[string]string{}
	if told := l.told.Load(); told != nil {
		maps.Copy(plugins, told.Plugins)
	}
	for _, r := range l.Running() {
		plugins[r.Backend] = r.Client.Describe().Backend
	}
	return plugins
}

// RefusedReloads returns why the last reload has not taken effect on this node, and on the members that the controller
// has named.
func (l *Log) RefusedReloads() map[int32]string {
	refused := map[int32]string{}
	if told := l.told.Load(); told != nil {
		maps.Copy(refused, told.RefusedReloads)
	}
	delete(refused, l.cfg.BrokerID)
	if why := l.refusedReload(); why != "" {
		refused[l.cfg.BrokerID] = why
	}
	return refused
}

func (l *Log) refusedReload() string {
	if l.cfg.RefusedReload == nil {
		return ""
	}
	return shorten(l.cfg.RefusedReload())
}

// reconciled lets the recorded state decide when a switch ends. The controller's status arrives with a heartbeat, so it
// may be missing or late, and a script that waits for the end would see the switch end twice.
func (s Status) reconciled(recorded metadata.Switch) Status {
	switch {
	case recorded.Step == metadata.HandedOver: // there is no controller
		return Status{Wishes: s.Wishes, From: recorded.From, To: recorded.To, Step: StepBegin}
	case recorded.Step == metadata.Begun && s.Step != StepRetire: // the new controller has not reported yet
		return Status{Wishes: s.Wishes, From: recorded.From, To: recorded.To, Step: StepRetire}
	case recorded.Step == metadata.NoSwitch && s.Step != "" && s.To == recorded.To:
		return s.ended(recorded)
	case recorded.Step == metadata.Prepared && s.Step != "" && (s.To != recorded.To || s.Step != StepPrepare && s.Step != StepFreeze):
		// The step may belong to the attempt before this one.
		return Status{Wishes: s.Wishes, From: recorded.From, To: recorded.To, Step: StepPrepare, GivenUp: recorded.GivenUp}
	default:
		return s
	}
}

// ended returns what remains of s once its attempt has been completed or given up. Another attempt at the same backend
// shows from its first record.
func (s Status) ended(recorded metadata.Switch) Status {
	wishes := maps.Clone(s.Wishes)
	if stepThatRecords(recorded) == StepRetire {
		maps.DeleteFunc(wishes, func(_ int32, backend string) bool { return backend == recorded.To })
	} else if len(wishes) > 0 {
		return Status{Wishes: wishes, From: recorded.From, To: recorded.To, GivenUp: recorded.GivenUp}
	}
	return Status{Wishes: wishes}
}

// wish returns this node's wish, or zero if that is the backend of k.
func (l *Log) wish(k *link) Wish {
	wish, _ := l.cfg.Node.Wish()
	if wish.Backend == k.Backend {
		return Wish{}
	}
	wish.Problem = shorten(wish.Problem)
	return wish
}

// Report implements controller.Switches.
func (l *Log) Report() ([]byte, <-chan struct{}) {
	_, changed := l.reported.Get()
	k, _ := l.current.Get()
	if k == nil {
		return nil, changed
	}
	r := report{Replica: l.cfg.ReplicaID, Generation: k.Number, Wish: l.wish(k), RefusedReload: l.refusedReload()}
	if img, _ := l.image.Get(); r.Wish.Backend == "" && r.RefusedReload == "" && img.Switch.Step == metadata.NoSwitch {
		return nil, changed
	}
	if t := l.member.trial.Load(); t != nil {
		r.progress, _ = t.progress.Get()
	}
	return l.encode(r), changed
}

// Told implements controller.Switches.
func (l *Log) Told(status []byte) {
	if len(status) == 0 {
		l.told.Store(nil)
		return
	}
	var n notice
	if err := json.Unmarshal(status, &n); err != nil {
		l.log.Debug("the controller's status of the switch is malformed", "error", err)
		return
	}
	l.told.Store(&n)
}

func (l *Log) encode(message any) []byte {
	data, err := json.Marshal(message)
	if err != nil {
		l.log.Error("cannot encode a message about the switch", "error", err)
	}
	return data
}
