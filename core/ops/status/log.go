package status

import (
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/httpserver"
)

// Log tells operators about the backends of the metadata log, its observers, and a switch. It implements httpserver.Chain.
type Log struct {
	Client     consensus.Client
	Chain      *backendswitch.Log // nil if the backend cannot be switched
	Image      func() *metadata.Image
	Controller *controller.Controller
	Commits    *Commits
}

// Logs implements httpserver.Chain.
func (v Log) Logs() commithealth.Logs { return v.Commits.Logs() }

// Observer implements httpserver.Chain.
func (v Log) Observer() bool {
	if v.Chain == nil {
		return false
	}
	_, member := v.Chain.Generation()
	return !member
}

// Running implements httpserver.Chain.
func (v Log) Running() []backendswitch.Running {
	if v.Chain == nil {
		only := backendswitch.Generation{Backend: v.Client.Describe().Backend}
		return []backendswitch.Running{{Generation: only, Role: httpserver.CurrentBackend, Client: v.Client}}
	}
	return v.Chain.Running()
}

// Overview implements httpserver.Chain.
func (v Log) Overview(members []consensus.Member) switchstatus.Overview {
	img := v.Image()
	o := switchstatus.Overview{Generation: img.Switch.Generation, Observers: v.observers(img, members)}
	if v.Chain == nil {
		return o
	}
	if current, member := v.Chain.Generation(); member {
		o.Backend, o.Generation = current.Backend, current.Number
		o.Plugin = v.Client.Describe().Backend
	}
	o.RefusedReloads = v.refusedReloads()
	s := v.Chain.Switch()
	o.Switch = switchstatus.Status{
		Wishes: s.Wishes, From: s.From, To: s.To, Step: s.Step, WaitingFor: s.WaitingFor,
		Blocked: s.Blocked, Checking: s.Checking, GivenUp: s.GivenUp, Failures: img.Switch.FailedAttempts(),
	}
	if o.Switch.Open() {
		o.Switch.Plugins = v.Chain.Plugins()
	}
	return o
}

func (v Log) refusedReloads() switchstatus.RefusedReloads {
	if v.Chain == nil {
		return nil
	}
	return v.Chain.RefusedReloads()
}

// observers returns the registered brokers that are not among the members, if those are known.
func (v Log) observers(img *metadata.Image, members []consensus.Member) (out []switchstatus.Observer) {
	if len(members) == 0 {
		return nil
	}
	applied := map[int32]uint64{}
	for _, o := range v.Controller.Observers(members) {
		applied[o.Broker] = o.Applied
	}
	for _, b := range controller.ObserversOf(img, members) {
		out = append(out, switchstatus.Observer{Broker: b.ID, Replica: b.Replica, Fenced: b.Fenced, Applied: applied[b.ID]})
	}
	return out
}
