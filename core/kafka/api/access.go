package api

import (
	"fmt"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// authorizer applies the cluster's policy and ACLs to clients.
type authorizer struct {
	images   Images
	policies *metadata.Policies
	log      *slog.Logger
	denials  denialLog
}

// notComputed is the value of an authorized_operations field that the client did not ask for.
const notComputed = math.MinInt32

// unrestricted is the policy for brokers, which the cluster listener has authenticated.
var unrestricted acl.Policy

// access decides what one client may do, based on one metadata image.
type access struct {
	auth   *authorizer
	img    *metadata.Image
	policy *acl.Policy
	client acl.Client
}

func (a *authorizer) access(s *Session, img *metadata.Image) access {
	c := access{auth: a, img: img, policy: a.policies.In(img), client: acl.Client{Principal: s.Principal, Host: s.Host}}
	if s.Kind == Cluster {
		c.policy = &unrestricted
	}
	return c
}

// in returns the client's access as of another image.
func (c access) in(img *metadata.Image) access {
	c.img = img
	if c.policy != &unrestricted {
		c.policy = c.auth.policies.In(img)
	}
	return c
}

// policy returns the present policy.
func (a *authorizer) policy() *acl.Policy { return a.policies.In(a.images.Current()) }

func topicNamed(name string) acl.Resource { return acl.Resource{Type: acl.Topic, Name: name} }
func groupNamed(name string) acl.Resource { return acl.Resource{Type: acl.Group, Name: name} }
func txnNamed(id string) acl.Resource     { return acl.Resource{Type: acl.TransactionalID, Name: id} }

// may reports whether the operation is allowed. It is for filtering lists and trying
// alternatives, where a denial is not worth logging.
func (c access) may(o acl.Operation, r acl.Resource) bool {
	return c.policy.Decide(c.img.ACLs(), c.client, o, r).Allowed
}

// hides reports whether a topic must be left out of a list.
func (c access) hides(topic string) bool { return !c.may(acl.Describe, topicNamed(topic)) }

// denies reports whether an operation that the client asked for is denied, and logs it if so.
func (c access) denies(o acl.Operation, r acl.Resource) bool {
	if c.may(o, r) {
		return false
	}
	c.auth.denials.note(c.auth.log, c.client, o, r)
	return true
}

// require is like denies, but returns the error for the client.
func (c access) require(o acl.Operation, r acl.Resource) error {
	if c.denies(o, r) {
		return denial(o, r.Type)
	}
	return nil
}

// findTopic returns a topic that the client may describe. A denial does not reveal whether it exists.
func (c access) findTopic(name string) (*metadata.Topic, protocol.ErrorCode) {
	switch t, exists := c.img.Topic(name); {
	case c.denies(acl.Describe, topicNamed(name)):
		return nil, protocol.TopicAuthorizationFailed
	case exists:
		return t, protocol.None
	case !metadata.IsTopicName(name):
		return nil, protocol.InvalidTopicException
	}
	return nil, protocol.UnknownTopicOrPartition
}

// deniesCreating is like denies, but for a new topic, which the Create permission on the cluster
// also allows.
func (c access) deniesCreating(topic string) bool {
	return !c.mayThroughCluster(acl.Create, acl.Create, topic) && c.denies(acl.Create, topicNamed(topic))
}

// mayThroughCluster reports whether a permission on the cluster stands in for one on a topic. Unlike
// in Kafka, it does not override a deny rule for the topic.
func (c access) mayThroughCluster(onCluster, onTopic acl.Operation, topic string) bool {
	return c.may(onCluster, acl.TheCluster) && !c.forbids(onTopic, topic)
}

// forbids reports whether a deny rule, rather than the lack of an allow rule, denies an operation.
func (c access) forbids(o acl.Operation, topic string) bool {
	d := c.policy.Decide(c.img.ACLs(), c.client, o, topicNamed(topic))
	return !d.Allowed && d.Reason == acl.Rule
}

// operations returns an authorized_operations field (KIP-430).
func (c access) operations(asked bool, r acl.Resource) (bits int32) {
	if !asked {
		return notComputed
	}
	if r == acl.TheCluster && !c.may(acl.Describe, r) {
		return 0
	}
	for _, o := range r.Type.Operations() {
		if c.may(o, r) {
			bits |= 1 << o
		}
	}
	return bits
}

// Authorization error codes in their wire type.
const (
	topicDenied = int16(protocol.TopicAuthorizationFailed)
	groupDenied = int16(protocol.GroupAuthorizationFailed)
	txnDenied   = int16(protocol.TransactionalIDAuthorizationFailed)
)

var denialCodes = map[acl.ResourceType]protocol.ErrorCode{
	acl.Topic:           protocol.TopicAuthorizationFailed,
	acl.Group:           protocol.GroupAuthorizationFailed,
	acl.Cluster:         protocol.ClusterAuthorizationFailed,
	acl.TransactionalID: protocol.TransactionalIDAuthorizationFailed,
}

// denial returns an authorization error. It never names the resource, because the client may know
// only the resource's id.
func denial(o acl.Operation, t acl.ResourceType) error {
	return protocol.Errorf(denialCodes[t], "not authorized: the request requires the %s permission on the %s", o, t)
}

// denialLog logs at most one denial a second, so that a client cannot fill the disk.
type denialLog struct {
	logged monotonic.Instant
	count  atomic.Int64
}

func (d *denialLog) note(log *slog.Logger, c acl.Client, o acl.Operation, r acl.Resource) {
	d.count.Add(1)
	if d.logged.Renew(time.Now(), time.Second) {
		log.Info("authorization denied", "principal", c.Principal, "host", c.Host, "operation", o.String(),
			"resource_type", r.Type.String(), "resource", fmt.Sprintf("%.255s", r.Name), "denials", d.count.Swap(0))
	}
}
