package acl

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var (
	alice  = Client{"User:alice", "10.0.0.1"}
	orders = Resource{Topic, "orders"}
)

// rule returns a binding for alice on a topic, or on a prefix if the name ends in three dots.
func rule(p Permission, o Operation, topic string) Binding {
	b := Binding{Pattern{Topic, Literal, topic}, alice.Principal, Wildcard, o, p}
	if prefix, ok := strings.CutSuffix(topic, "..."); ok {
		b.Pattern = Pattern{Topic, Prefixed, prefix}
	}
	return b
}

func (b Binding) withClient(principal, host string) Binding {
	b.Principal, b.Host = principal, host
	return b
}

func setOf(bindings ...Binding) *Set {
	s := &Set{}
	for _, b := range bindings {
		s.Add(b)
	}
	return s
}

func TestDecide(t *testing.T) {
	read := rule(Allow, Read, "orders")
	for _, tt := range []struct {
		name    string
		policy  Policy
		rules   []Binding // if reason is Rule, the first binding decides
		op      Operation
		allowed bool
		reason  Reason
	}{
		{"no ACL", Policy{}, nil, Read, false, NoACL},
		{"no ACL, allowed by default", Policy{AllowIfNoACL: true}, []Binding{rule(Deny, All, "order")}, Read, true, NoACL},
		{"another user's ACL disables the default", Policy{AllowIfNoACL: true}, []Binding{read.withClient("User:bob", "*")}, Read, false, NoRule},
		{"super user", Policy{SuperUsers: []string{"User:alice"}}, []Binding{rule(Deny, All, "*")}, Read, true, SuperUser},
		{"most specific", Policy{}, []Binding{rule(Allow, Read, "ord..."), rule(Allow, Read, "o..."), rule(Allow, All, "*")}, Read, true, Rule},
		{"deny first", Policy{}, []Binding{rule(Deny, All, "*").withClient(Everyone, "*"), read}, Read, false, Rule},
		{"an asterisk as a prefix", Policy{}, []Binding{rule(Allow, Read, "*...")}, Read, false, NoACL},
		{"read implies describe", Policy{}, []Binding{read, rule(Deny, Read, "orders")}, Describe, true, Rule},
		{"create does not imply describe", Policy{}, []Binding{rule(Allow, Create, "orders")}, Describe, false, NoRule},
		{"alter-configs implies describe-configs", Policy{}, []Binding{rule(Allow, AlterConfigs, "orders")}, DescribeConfigs, true, Rule},
		{"another host", Policy{}, []Binding{read.withClient("User:alice", "10.0.0.2")}, Read, false, NoRule},
	} {
		tt.policy.Enabled = true
		want := Decision{Allowed: tt.allowed, Reason: tt.reason}
		if tt.reason == Rule {
			want.Binding = tt.rules[0]
		}
		if got := tt.policy.Decide(setOf(tt.rules...), alice, tt.op, orders); got != want {
			t.Errorf("%s: got %+v, want %+v", tt.name, got, want)
		}
	}
}

func TestIndexAgreesWithLinearSearch(t *testing.T) {
	names := rapid.SampledFrom([]string{"a", "ab", "abc", "b", "*"})
	bindings := rapid.Custom(func(t *rapid.T) Binding {
		return Binding{
			Pattern{pick(t, Topic, Group), pick(t, Literal, Prefixed), names.Draw(t, "name")},
			pick(t, alice.Principal, "User:bob", Everyone), pick(t, alice.Host, "10.0.0.2", "*"), pick(t, All, Read, Write), pick(t, Allow, Deny),
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		all := rapid.SliceOfDistinct(bindings, rapid.ID).Draw(t, "bindings")
		kept, original := rapid.IntRange(0, len(all)).Draw(t, "kept"), setOf(all...)
		smaller := original.Clone()
		for _, b := range all[kept:] {
			smaller.Remove(b)
		}
		for s, list := range map[*Set][]Binding{original: all, &smaller: all[:kept]} {
			name, covered, applies := names.Draw(t, "topic"), false, map[Permission]bool{}
			for _, b := range list {
				if b.Pattern.Type == Topic && b.Pattern.covers(name) {
					covered = true
					applies[b.Permission] = applies[b.Permission] || b.Principal != "User:bob" && b.Host != "10.0.0.2" && b.Operation != Write
				}
			}
			p := Policy{Enabled: true, AllowIfNoACL: true}
			if got := p.Decide(s, alice, Read, Resource{Topic, name}); got.Allowed != (!covered || applies[Allow] && !applies[Deny]) {
				t.Fatalf("topic %q, bindings %v: got %+v, want allowed = %v", name, list, got, !got.Allowed)
			}
			if got := s.Find(AnyBinding()); s.Len() != len(list) || !slices.Equal(got, slices.SortedFunc(slices.Values(list), compare)) {
				t.Fatalf("got bindings %v, want %v", got, list)
			}
		}
	})
}

func pick[T any](t *rapid.T, from ...T) T { return rapid.SampledFrom(from).Draw(t, "pick") }

func TestAllowsSome(t *testing.T) {
	p := Policy{Enabled: true}
	for _, tt := range []struct {
		allow, deny string
		want        bool
	}{{"a", "b", true}, {"a", "a", false}, {"a...", "a", true}, {"ab...", "a...", false}, {"a...", "ab...", true}, {"*", "a...", true}, {"a", "*", false}} {
		if got := p.AllowsSome(setOf(rule(Allow, Write, tt.allow), rule(Deny, Write, tt.deny)), alice, Write, Topic); got != tt.want {
			t.Errorf("allow %q, deny %q: got %v, want %v", tt.allow, tt.deny, got, tt.want)
		}
	}
}

func TestFind(t *testing.T) {
	s := setOf(rule(Allow, Read, "orders"), rule(Allow, Write, "orders..."), rule(Deny, All, "o..."), rule(Allow, Read, "*").withClient(Everyone, "::1"), rule(Allow, Read, "x"))
	for name, tt := range map[string]struct {
		narrow func(*Filter)
		want   int
	}{
		"name":       {func(f *Filter) { f.Name = new("orders") }, 2},
		"literal":    {func(f *Filter) { f.Name, f.Kind = new("orders"), Literal }, 1},
		"match":      {func(f *Filter) { f.Name, f.Kind = new("orders"), Match }, 4},
		"type":       {func(f *Filter) { f.Type = Group }, 0},
		"principal":  {func(f *Filter) { f.Principal = new(Everyone) }, 1},
		"host":       {func(f *Filter) { f.Host = new("0:0:0:0:0:0:0:1") }, 1},
		"operation":  {func(f *Filter) { f.Operation = Read }, 3},
		"permission": {func(f *Filter) { f.Permission = Deny }, 1},
	} {
		f := AnyBinding()
		tt.narrow(&f)
		if len(s.Find(f)) != tt.want {
			t.Errorf("%s: got %v, want %d bindings", name, s.Find(f), tt.want)
		}
	}
}

func TestCheckRejectsInvalidBindings(t *testing.T) {
	good := rule(Allow, Read, "a")
	for _, b := range []Binding{
		rule(AnyPermission, Read, "a"), rule(Allow, AnyOperation, "a"), rule(Allow, 99, "a"), rule(Allow, Read, ""), rule(Allow, Read, "\xff"),
		good.withClient("alice", "*"), good.withClient("user:alice", "*"), good.withClient(Everyone, "example.com"),
		{Pattern{Cluster, Literal, "mine"}, Everyone, "*", All, Allow},
		{Pattern{Topic, Match, "a"}, Everyone, "*", All, Allow},
	} {
		if b.Check() == nil {
			t.Errorf("%s: Check succeeded, want an error", b)
		}
	}
}

func largeSet(n int) *Set {
	s := setOf(rule(Allow, Read, "ord..."))
	for i := range n / 2 {
		s.Add(rule(Allow, Read, fmt.Sprint(i, "...")))
		s.Add(rule(Allow, Read, "orders").withClient(fmt.Sprint("User:", i), "*"))
	}
	return s
}

func TestDecideDoesNotAllocate(t *testing.T) {
	p, s := Policy{Enabled: true}, largeSet(100)
	if n := testing.AllocsPerRun(10, func() { p.Decide(s, alice, Read, orders) }); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

func BenchmarkDecide(b *testing.B) {
	for _, n := range []int{100, 100_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			p, s := Policy{Enabled: true}, largeSet(n)
			for b.Loop() {
				p.Decide(s, alice, Read, orders)
			}
		})
	}
}
