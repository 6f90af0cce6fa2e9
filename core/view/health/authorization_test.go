package health

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/view/causes"
)

func TestSameAuthorization(t *testing.T) {
	for name, c := range map[string]struct {
		brokers []causes.Authorization
		want    []string // the start of each problem
	}{
		"all need logins":   {[]causes.Authorization{{}, {}}, nil},
		"none needs one":    {[]causes.Authorization{{Anonymous: true}, {Anonymous: true}}, nil},
		"an open listener":  {[]causes.Authorization{{}, {Anonymous: true}}, []string{"clients can connect without a login, but only to broker 2"}},
		"all bypass logins": {[]causes.Authorization{{LoginsBypassed: true}, {LoginsBypassed: true}}, []string{"clients of brokers"}},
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
