package broker_test

import (
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/test/must"
)

// need is one permission in the table of docs/operations/acls.md.
type need struct {
	op acl.Operation
	on acl.ResourceType
}

var (
	resourceTypes = map[string]acl.ResourceType{"topic": acl.Topic, "group": acl.Group, "cluster": acl.Cluster, "transactional-id": acl.TransactionalID}
	denialCodes   = map[acl.ResourceType]int16{acl.Topic: 29, acl.Group: 30, acl.Cluster: 31, acl.TransactionalID: 53}
)

// parseNeeds returns alternatives, each a sufficient set of permissions.
func parseNeeds(t *testing.T, text string) (alternatives [][]need) {
	if text == "nothing" {
		return [][]need{nil}
	}
	for alternative := range strings.SplitSeq(text, " or ") {
		var all []need
		for one := range strings.SplitSeq(alternative, " and ") {
			name, on, _ := strings.Cut(one, " on ")
			op, err := acl.ParseOperation(name)
			must.NoError(t, err)
			all = append(all, need{op, resourceTypes[on]})
		}
		alternatives = append(alternatives, all)
	}
	return alternatives
}

// probe is a request, a range of its versions, and the permissions it needs.
type probe struct {
	key      kmsg.Key
	from, to int16
	needs    string
	// fields override the sample's values by field name; nil leaves a field empty.
	fields map[string]any
}

// variants are the cases in the table's notes.
var variants = []probe{
	{kmsg.Produce, 3, 13, "write on transactional-id and write on topic", map[string]any{"TransactionID": present[acl.TransactionalID]}},
	{kmsg.FindCoordinator, 1, 6, "describe on transactional-id", map[string]any{
		"CoordinatorType": 1, "CoordinatorKey": present[acl.TransactionalID], "CoordinatorKeys": present[acl.TransactionalID],
	}},
	{kmsg.InitProducerID, 0, 5, "idempotent-write on cluster or write on topic", map[string]any{"TransactionalID": nil}},
	{kmsg.AddPartitionsToTxn, 4, 5, "cluster-action on cluster", nil},
	{kmsg.Metadata, 12, 12, "describe on topic", map[string]any{"Topic": nil}},
	{kmsg.DescribeConfigs, 1, 4, "describe-configs on cluster", map[string]any{"ResourceType": 4, "ResourceName": "1"}},
	{kmsg.DescribeConfigs, 1, 4, "describe-configs on group", map[string]any{"ResourceType": 32, "ResourceName": present[acl.Group]}},
	{kmsg.AlterConfigs, 0, 2, "alter-configs on cluster", map[string]any{"ResourceType": 4, "ResourceName": ""}},
	{kmsg.IncrementalAlterConfigs, 0, 1, "alter-configs on cluster", map[string]any{"ResourceType": 16}},
	{kmsg.DeleteTopics, 6, 6, "delete on topic", map[string]any{"Topic": nil}}, // last, because it deletes the topic
}

// listed is the name that an API without arguments shows or hides.
var listed = map[kmsg.Key]string{kmsg.ListGroups: present[acl.Group], kmsg.ListTransactions: present[acl.TransactionalID]}

// TestEveryAPIIsAuthorized sends every version of every advertised API with exactly the documented
// permissions, and with each of them missing.
func TestEveryAPIIsAuthorized(t *testing.T) {
	t.Run("listener", func(t *testing.T) {
		t.Parallel()
		walkAPIs(t, func(b *securedBroker, version kgo.Opt) *kgo.Client { return b.as(t, "alice", version) })
	})
	t.Run("console", func(t *testing.T) {
		t.Parallel()
		walkAPIs(t, func(b *securedBroker, version kgo.Opt) *kgo.Client {
			client, err := b.broker.Delegates().Client(alice, version)
			must.NoError(t, err)
			t.Cleanup(client.Close)
			return client
		})
	})
}

func walkAPIs(t *testing.T, asAlice func(*securedBroker, kgo.Opt) *kgo.Client) {
	w := &walk{securedBroker: startSecured(t), clients: map[int16]*kgo.Client{}}
	w.topicID = w.populate(t)
	first := fetchFrom("orders", 0)
	first.MaxBytes = 1
	fetched, err := first.RequestWith(w.ctx, w.open.client(t, upTo(12)))
	must.NoError(t, err)
	w.batch = fetched.Topics[0].Partitions[0].RecordBatches
	page, err := os.ReadFile("../../docs/operations/acls.md")
	must.NoError(t, err)
	served, err := kmsg.NewPtrApiVersionsRequest().RequestWith(w.ctx, w.root)
	must.NoError(t, err)
	var probes []probe
	for _, api := range served.ApiKeys {
		row := regexp.MustCompile(fmt.Sprintf(`(?m)^\| %d \| \w+ \| ([^|]+) \|`, api.ApiKey)).FindSubmatch(page)
		if row == nil {
			t.Fatalf("%s is not in the table of checks", kmsg.NameForKey(api.ApiKey))
		}
		p := probe{key: kmsg.Key(api.ApiKey), from: api.MinVersion, to: api.MaxVersion, needs: string(row[1])}
		switch p.key {
		case kmsg.SASLHandshake, kmsg.SASLAuthenticate:
			continue // every connection below begins with them
		case kmsg.Produce:
			p.from = 3 // older versions are refused
		case kmsg.AddPartitionsToTxn:
			p.to = 3
		case kmsg.DeleteTopics:
			p.fields = map[string]any{"TopicID": nil}
		case kmsg.ShareFetch, kmsg.ShareAcknowledge:
			continue // they need a session: see TestShareRequestsAreAuthorized
		case kmsg.ShareGroupDescribe:
			p.needs = "describe on group" // the group is not a share group, so it has no topics: see there too
		case kmsg.DescribeLogDirs:
			p.from = 3 // older versions have no error code: see TestListsHideTopics
		}
		probes = append(probes, p)
	}
	for version := range int16(20) {
		w.clients[version] = asAlice(w.securedBroker, upTo(version))
	}
	for _, p := range append(probes, variants...) {
		t.Run(p.key.Name(), func(t *testing.T) {
			alternatives := parseNeeds(t, p.needs)
			for missing := range alternatives[0] {
				w.denied(t, p, alternatives[0], missing)
			}
			for _, needs := range alternatives {
				w.allowed(t, p, needs)
			}
		})
	}
}

// upTo makes a client use a version for every API that has it.
func upTo(version int16) kgo.Opt {
	versions := kversion.Tip()
	for key := range int16(kmsg.MaxKey + 1) {
		if k := kmsg.Key(key); k != kmsg.SASLHandshake && k != kmsg.SASLAuthenticate && k != kmsg.ApiVersions {
			versions.SetMaxKeyVersion(key, version)
		}
	}
	return kgo.MaxVersions(versions)
}

type walk struct {
	*securedBroker
	topicID [16]byte
	batch   []byte
	clients map[int16]*kgo.Client
}

func (n need) rules(p acl.Permission) []acl.Binding {
	return []acl.Binding{rule(p, n.op, n.on, present[n.on]), rule(p, n.op, n.on, absent[n.on])}
}

func (w *walk) allowed(t *testing.T, p probe, needs []need) {
	var rules []acl.Binding
	for _, n := range needs {
		rules = append(rules, n.rules(acl.Allow)...)
	}
	w.setACLs(t, rules...)
	names := present
	if p.key == kmsg.DeleteTopics {
		names = absent
	}
	for version := p.from; version <= p.to; version++ {
		_, resp := w.send(t, p, version, names)
		if len(denialsIn(resp)) > 0 || !strings.Contains(shown(resp), listed[p.key]) {
			t.Errorf("v%d with %v is denied: %s", version, needs, shown(resp))
		}
	}
}

// denied grants every permission on the resources except one that is required.
func (w *walk) denied(t *testing.T, p probe, needs []need, missing int) {
	rules := needs[missing].rules(acl.Deny)
	for _, n := range needs {
		rules = append(rules, need{acl.All, n.on}.rules(acl.Allow)...)
	}
	if p.key == kmsg.WriteTxnMarkers {
		rules = append(rules, need{acl.ClusterAction, acl.Cluster}.rules(acl.Deny)...) // its alternative
	}
	w.setACLs(t, rules...)
	before, on := w.state(t), needs[missing].on
	others := maps.Clone(present)
	others[on] = absent[on]
	for version := p.from; version <= p.to; version++ {
		req, resp := w.send(t, p, version, present)
		if listed[p.key] == "" && !slices.Equal(denialsIn(resp), []int16{denialCodes[on]}) {
			t.Errorf("v%d without %v is not denied: %s", version, needs[missing], shown(resp))
		}
		for _, secret := range []string{present[acl.Topic], present[acl.Group], present[acl.TransactionalID], string(w.topicID[:])} {
			if strings.Contains(string(resp.AppendTo(nil)), secret) && !strings.Contains(string(req.AppendTo(nil)), secret) {
				t.Errorf("v%d reveals %q: %s", version, secret, shown(resp))
			}
		}
		if _, other := w.send(t, p, version, others); strings.ReplaceAll(shown(other), absent[on], present[on]) != shown(resp) {
			t.Errorf("v%d reveals that the %s exists:\n%s\n%s", version, on, shown(resp), shown(other))
		}
	}
	if after := w.state(t); after != before {
		t.Errorf("a denied request changed %s into %s", before, after)
	}
}

func (w *walk) send(t *testing.T, p probe, version int16, names map[acl.ResourceType]string) (kmsg.Request, kmsg.Response) {
	t.Helper()
	topic, group, id := names[acl.Topic], names[acl.Group], names[acl.TransactionalID]
	fields := map[string]any{
		"Topic": topic, "TopicNames": topic, "SubscribedTopicNames": topic, "ResourceName": topic, "ResourceType": 2, "TopicID": w.topicID,
		"Group": group, "Groups": group, "GroupID": group, "GroupIDs": group, "CoordinatorKey": group, "CoordinatorKeys": group, "TransactionalID": id, "TransactionalIDs": id,
		"Partitions": 0, "ReplicaID": -1, "Count": 2, "AllowAutoTopicCreation": true, "ForgottenTopics": nil, "Records": w.batch,
	}
	maps.Copy(fields, p.fields)
	req := p.key.Request()
	fill(reflect.ValueOf(req).Elem(), "", fields)
	resp, err := w.clients[version].SeedBrokers()[0].Request(w.ctx, req)
	if err != nil || resp.GetVersion() != version && p.key != kmsg.ApiVersions {
		t.Fatalf("v%d: %+v, %v", version, resp, err)
	}
	req.SetVersion(version)
	return req, resp
}

// fill gives every list of structures one element, and sets fields by their names.
func fill(v reflect.Value, name string, fields map[string]any) {
	value, named := fields[name]
	switch {
	case named && value == nil, name == "UnknownTags":
	case v.Kind() == reflect.Struct:
		v.Addr().MethodByName("Default").Call(nil)
		for i := range v.NumField() {
			fill(v.Field(i), v.Type().Field(i).Name, fields)
		}
	case v.Kind() == reflect.Slice && name != "Records" && (named || v.Type().Elem().Kind() == reflect.Struct):
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), name, fields)
	case named && v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), name, fields)
	case named:
		v.Set(reflect.ValueOf(value).Convert(v.Type()))
	}
}

// denialsIn returns the distinct authorization errors anywhere in a response.
func denialsIn(resp kmsg.Response) (codes []int16) {
	for _, code := range denialCodes {
		if regexp.MustCompile(fmt.Sprintf(`"ErrorCode":%d\b`, code)).MatchString(shown(resp)) {
			codes = append(codes, code)
		}
	}
	return codes
}
