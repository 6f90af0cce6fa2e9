package health

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/view/causes"
)

func TestSameAuthorization(t *testing.T) {
	strict := causes.Authorization{Enabled: true, SuperUsers: "a"}
	for name, c := range map[string]struct {
		brokers []causes.Authorization
		want    []string // the start of each problem
	}{
		"all alike":         {[]causes.Authorization{strict, strict, strict}, nil},
		"none enforces":     {[]causes.Authorization{{}, {SuperUsers: "b"}, {AllowIfNoACL: true}}, nil},
		"one was skipped":   {[]causes.Authorization{strict, {}, strict}, []string{"any client of broker 2 may"}},
		"other super users": {[]causes.Authorization{strict, strict, {Enabled: true}}, []string{"super.users differs between brokers [1,2] and [3]"}},
		"an open listener":  {[]causes.Authorization{{}, {Anonymous: true}}, []string{"clients can connect without a login, but only to broker 2"}},
		"all bypass logins": {[]causes.Authorization{{LoginsBypassed: true}, {LoginsBypassed: true}}, []string{"clients of brokers"}},
		"one deletes":       {[]causes.Authorization{{}, {DeletesTopics: true}}, []string{"delete.topic.enable differs"}},
		"another default":   {[]causes.Authorization{strict, {Enabled: true, AllowIfNoACL: true, SuperUsers: "a"}}, []string{"allow.everyone.if.no.acl.found differs"}},
	} {
		f := Facts{Evidence: causes.Evidence{Views: map[int32]causes.View{}}}
		for i, a := range c.brokers {
			f.Evidence.Views[int32(i+1)] = causes.View{Authorization: a}
		}
		got := sameAuthorization(f)
		if !slices.EqualFunc(got, c.want, strings.HasPrefix) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
