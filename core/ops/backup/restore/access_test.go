package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/test/must"
)

// aclsOf parses "+bob read ord* 10.0.0.1, -* all orders". The host is optional, and the topic "cluster" is the cluster.
func aclsOf(t testing.TB, text string) (all []metadata.Record) {
	for rule := range strings.SplitSeq(text, ",") {
		words := append(strings.Fields(rule), acl.Wildcard)
		if len(words) == 1 {
			continue
		}
		operation, err := acl.ParseOperation(words[1])
		must.NoError(t, err)
		b := acl.Binding{Pattern: literal(words[2]), Principal: acl.UserPrefix + words[0][1:], Host: words[3], Operation: operation, Permission: acl.Allow}
		if prefix, is := strings.CutSuffix(words[2], "*"); is && prefix != "" {
			b.Pattern.Kind, b.Pattern.Name = acl.Prefixed, prefix
		} else if words[2] == "cluster" {
			b.Pattern.Type, b.Pattern.Name = acl.Cluster, acl.TheCluster.Name
		}
		if words[0][0] == '-' {
			b.Permission = acl.Deny
		}
		all = append(all, metadata.ACLRecord{Binding: b})
	}
	return all
}

func TestNobodyGainsAccess(t *testing.T) {
	const same, denied = "same", "+bob read *, +ann read *, -bob read orders"
	for name, tt := range map[string]struct {
		saved, here   string // same: the point is of this cluster, whose ACLs have not changed
		as, login     string
		open, all     bool
		readers       string // among ann, bob and eve
		warning, fail string
	}{
		"a denial of the name":               {saved: denied, here: same, as: "old", readers: "ann"},
		"a denial of a prefix":               {saved: "+* read *, -bob all ord*", here: same, as: "old", readers: "ann eve"},
		"a grant of the new prefix":          {saved: "+ann read *, +bob read ol*", here: same, as: "old", readers: "ann"},
		"a grant of it to all":               {saved: "+ann read *, +* read ol*", here: same, as: "old", readers: "ann bob eve", warning: "every user gains read, describe on topic old"},
		"a grant of only the old name":       {saved: "+ann read orders", here: same, as: "old"},
		"a name without ACLs is open":        {saved: "+ann read orders", here: same, as: "old", open: true, readers: "ann"},
		"the original was open too":          {here: same, as: "old", open: true, readers: "ann bob eve"},
		"the same name":                      {saved: denied, here: same, readers: "ann"},
		"another cluster lacks the denial":   {saved: denied, here: "+bob read *, +ann read *", readers: "ann"},
		"another cluster has its own denial": {saved: "+* read *", here: denied, as: "old", readers: "ann"},
		"another cluster grants more":        {saved: "+ann read *", here: "+eve read *", readers: "eve", warning: "User:eve gains read, describe on topic orders"},
		"another cluster grants one host":    {saved: "+ann read *", here: "+eve write * 10.0.0.0/8", warning: "User:eve from 10.0.0.0/8 gains write, describe"},
		"another cluster is open":            {saved: "+ann read orders", open: true, readers: "ann"},
		"everything":                         {saved: denied, all: true, readers: "ann"},
		"everything, with wider grants here": {saved: denied, here: "+eve read ord*", all: true, readers: "ann eve", warning: "User:eve gains read"},
		"a denial that would stop the login": {
			saved: "+* read *, -bob read orders, -* write orders", here: "+* read *, +op all *, +op all cluster", login: "op", readers: "ann eve", warning: "User:op gains write",
		},
		"ACLs that would stop the login": {saved: "+ann alter cluster", open: true, all: true, login: "op", fail: "User:op may not alter and describe the cluster"},
		"ACLs that would stop its writes": {
			saved: "-* write orders", here: "+op all *, +op all cluster", all: true, login: "op", fail: "User:op may not create, describe and write topic orders",
		},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.access = &backups.Access{SuperUsers: []string{"User:admin"}, AllowIfNoACL: tt.open, Principal: "User:" + cmp.Or(tt.login, "admin"), Host: "127.0.0.1"}
			policy := acl.Policy{Enabled: true, SuperUsers: c.access.SuperUsers, AllowIfNoACL: tt.open}
			point := c.newPoint("ab")
			point.Metadata, point.Policy = snapshotOf(t, imageOf(t, aclsOf(t, tt.saved)...)), new(repository.Policy(policy))
			if tt.here == same {
				point.Cluster, tt.here = "here", tt.saved
				point.Topics[0] = c.reclaim("here")
			}
			c.save(point)
			if c.apply(aclsOf(t, tt.here)...); !tt.all {
				c.opts.Topics, c.opts.As = []string{"orders"}, tt.as
			}
			readers := func() (all []string) {
				for _, user := range []string{"ann", "bob", "eve"} {
					if policy.Decide(c.img.ACLs(), acl.Client{Principal: "User:" + user, Host: "127.0.0.1"}, acl.Read, acl.Resource{Type: acl.Topic, Name: cmp.Or(tt.as, "orders")}).Allowed {
						all = append(all, user)
					}
				}
				return all
			}
			var got []string
			c.hooks["Produce"] = func() int16 { got = readers(); return 0 }
			result, err := c.runAsPlanned()
			if wantError(t, err, tt.fail); err == nil {
				wantLine(t, result.Warnings, tt.warning)
			}
			if strings.Join(got, " ") != tt.readers {
				t.Errorf("%q may read, want %q; added %q", got, tt.readers, result.Added)
			}
		})
	}
}

// reclaim empties the location, gives it to a cluster, and returns a topic in it.
func (c *fakeCluster) reclaim(cluster string) *repository.Topic {
	for _, o := range c.store.Objects("") {
		must.NoError(c.t, c.store.Delete(c.t.Context(), o.Name))
	}
	must.NoError(c.t, c.at.Claim(c.t.Context(), cluster, ""))
	return c.savedTopic("orders", 1, "ab")
}

func TestRestoredGrantsReachOtherTopics(t *testing.T) {
	withCluster(t, "a grant of every topic", func(t *testing.T, c *fakeCluster) {
		c.access = &backups.Access{SuperUsers: []string{"User:admin"}, Principal: "User:admin"}
		point := c.newPoint("ab")
		point.Metadata = snapshotOf(t, imageOf(t, aclsOf(t, "+ann read *")...))
		c.save(point)
		c.apply(topicRecords("other", metadata.UUID{9})...)
		result, err := c.runAsPlanned()
		must.NoError(t, err)
		wantLine(t, result.Warnings, "User:ann gains read, describe on topic other;")
	})
}

// Whatever the ACLs and the policies, a client that the original refused is either refused or named.
func TestEveryGainIsNamed(t *testing.T) {
	word := func(all string) *rapid.Generator[string] { return rapid.SampledFrom(strings.Fields(all)) }
	oneRule := rapid.Custom(func(rt *rapid.T) string {
		return word("+ + -").Draw(rt, "") + word("ann bob *").Draw(rt, "") + " " + word("read write describe all").Draw(rt, "") + " " +
			word("orders old o* ord* ol* *").Draw(rt, "") + " " + word("* * 10.0.0.1 10.0.0.0/8").Draw(rt, "")
	})
	rapid.Check(t, func(rt *rapid.T) {
		cluster := func(name string) (*metadata.Image, acl.Policy) {
			rules := slices.Compact(slices.Sorted(slices.Values(rapid.SliceOfN(oneRule, 0, 5).Draw(rt, name))))
			return imageOf(t, aclsOf(t, strings.Join(rules, ","))...),
				acl.Policy{Enabled: true, AllowIfNoACL: rapid.Bool().Draw(rt, "open"), SuperUsers: []string{"User:admin", word("User:admin User:bob").Draw(rt, "super")}}
		}
		saved, then := cluster("saved")
		here, now := cluster("here")
		topic := &Topic{Name: word("orders old").Draw(rt, "as"), From: "orders", saved: &repository.Topic{}}
		r := &run{
			original: saved, point: &repository.Point{Cluster: word("here there").Draw(rt, "cluster"), Policy: new(repository.Policy(then))}, Topics: []*Topic{topic},
			state: clusterclient.State{Image: here, Cluster: backups.Cluster{EnforcesACLs: true, Access: backups.Access{SuperUsers: now.SuperUsers, AllowIfNoACL: now.AllowIfNoACL, Principal: "User:admin"}}},
		}
		must.NoError(t, r.anticipate(r.planAccess(nil)))
		for _, user := range []string{"User:ann", "User:bob", "User:eve"} {
			for _, host := range []string{"10.0.0.1", "10.0.0.2", "192.0.2.1"} {
				for _, o := range topicOperations {
					c, original, restored := acl.Client{Principal: user, Host: host}, acl.Resource{Type: acl.Topic, Name: "orders"}, acl.Resource{Type: acl.Topic, Name: topic.Name}
					named := slices.ContainsFunc(r.Warnings, func(w string) bool {
						return (strings.Contains(w, user) || strings.Contains(w, "every user")) && strings.Contains(w, fmt.Sprint(" ", o))
					})
					if now.Decide(r.state.Image.ACLs(), c, o, restored).Allowed && !then.Decide(saved.ACLs(), c, o, original).Allowed && !named {
						rt.Fatalf("%v gains %v; added %q, and warned %q", c, o, r.Added, r.Warnings)
					}
				}
			}
		}
	})
}

func TestRevokedGrantsStayRevoked(t *testing.T) {
	const saved = "+ann read orders, +bob read orders"
	for name, tt := range map[string]struct {
		saved            string
		rollback         acl.Rollback
		open             bool
		topics           []string
		readers, warning string
	}{
		"nothing is named":        {saved: saved, warning: "--restore-user NAME"},
		"one user is named":       {saved: saved, rollback: acl.Rollback{Users: []string{"bob"}}, readers: "bob", warning: "--restore-user NAME"},
		"all are named":           {saved: saved, rollback: acl.Rollback{All: true}, readers: "ann bob"},
		"denials return":          {saved: "+* read orders, -bob read orders", rollback: acl.Rollback{Users: []string{"*"}}, readers: "ann eve"},
		"the name would be open":  {saved: saved, open: true, warning: "--restore-user NAME"},
		"and only it is restored": {saved: saved, open: true, topics: []string{"orders"}, warning: "'quorate acl add'"},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.access = &backups.Access{SuperUsers: []string{"User:admin"}, AllowIfNoACL: tt.open, Principal: "User:admin", Host: "127.0.0.1"}
			policy := acl.Policy{Enabled: true, SuperUsers: c.access.SuperUsers, AllowIfNoACL: tt.open}
			point := c.newPoint("ab")
			point.Cluster, point.Metadata, point.Topics[0] = "here", snapshotOf(t, imageOf(t, aclsOf(t, tt.saved)...)), c.reclaim("here")
			c.save(point)
			c.opts.Rollback, c.opts.Topics = tt.rollback, tt.topics
			result, err := c.runAsPlanned()
			must.NoError(t, err)
			wantLine(t, result.Warnings, tt.warning)
			readers := slices.DeleteFunc([]string{"ann", "bob", "eve"}, func(user string) bool {
				return !policy.Decide(c.img.ACLs(), acl.Client{Principal: "User:" + user}, acl.Read, acl.Resource{Type: acl.Topic, Name: "orders"}).Allowed
			})
			if strings.Join(readers, " ") != tt.readers || (len(result.LeftOut) == 0) != (tt.warning == "") {
				t.Errorf("%q may read, want %q; added %q, and left out %q", readers, tt.readers, result.Added, result.LeftOut)
			}
		})
	}
}
