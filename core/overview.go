package core

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/admin"
	"github.com/quorate/quorate/core/view/switching"
)

// logView tells operators about the backends of the metadata log, its observers, and a switch. It implements admin.Chain.
type logView struct {
	log        MetadataLog
	image      func() *metadata.Image
	controller *controller.Controller
}

func (b *Broker) logView() logView {
	return logView{log: b.consensus, image: b.images.Current, controller: b.controller}
}

// Observer implements admin.Chain.
func (v logView) Observer() bool {
	if v.log.Chain == nil {
		return false
	}
	_, member := v.log.Chain.Generation()
	return !member
}

// Running implements admin.Chain.
func (v logView) Running() []chain.Running {
	if v.log.Chain == nil {
		only := chain.Generation{Backend: v.log.Describe().Backend}
		return []chain.Running{{Generation: only, Role: admin.CurrentBackend, Client: v.log.Client}}
	}
	return v.log.Chain.Running()
}

// Overview implements admin.Chain.
func (v logView) Overview(members []consensus.Member) switching.Overview {
	img := v.image()
	o := switching.Overview{Generation: img.Switch.Generation, Observers: v.observers(img, members)}
	if v.log.Chain == nil {
		return o
	}
	if current, member := v.log.Chain.Generation(); member {
		o.Backend, o.Generation = current.Backend, current.Number
	}
	s := v.log.Chain.Switch()
	o.Switch = switching.Status{
		Wishes: s.Wishes, From: s.From, To: s.To, Step: s.Step, WaitingFor: s.WaitingFor,
		Blocked: s.Blocked, GivenUp: s.GivenUp, Failures: failedAttempts(img.Switch),
	}
	if s.Step == "" && img.Switch.Step == metadata.Begun { // the new controller has not reported yet
		o.Switch.From, o.Switch.To, o.Switch.Step = img.Switch.From, img.Switch.To, chain.StepRetire
	}
	return o
}

// failedAttempts counts the generations since the current one that were discarded.
func failedAttempts(s metadata.Switch) uint64 {
	attempts := s.Highest - s.Generation
	if attempts > 0 && s.Step != metadata.NoSwitch {
		attempts-- // the latest is still running
	}
	return attempts
}

// observers returns the registered brokers that are not among the members, if those are known.
func (v logView) observers(img *metadata.Image, members []consensus.Member) (out []switching.Observer) {
	if len(members) == 0 {
		return nil
	}
	applied := map[int32]uint64{}
	for _, o := range v.controller.Observers(members) {
		applied[o.Broker] = o.Applied
	}
	for _, b := range controller.ObserversOf(img, members) {
		out = append(out, switching.Observer{Broker: b.ID, Replica: b.Replica, Fenced: b.Fenced, Applied: applied[b.ID]})
	}
	return out
}

// annotatedQuorum adds the overview to DescribeQuorum.
type annotatedQuorum struct {
	quorum
	view logView
}

// Annotate implements api.Quorum. A forwarded response keeps the leader's overview. Without a leader, this broker's own
// can still show that a switch is the reason.
func (q annotatedQuorum) Annotate(ctx context.Context, req *kmsg.DescribeQuorumRequest, resp *kmsg.DescribeQuorumResponse) {
	if !switching.Missing(req, resp) {
		return
	}
	var members []consensus.Member
	if resp.ErrorCode == 0 {
		if m, err := q.Members(ctx); err == nil { // otherwise only the list of observers is missing
			members = m.Members
		}
	}
	q.view.Overview(members).Attach(resp)
}
