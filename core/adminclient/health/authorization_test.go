package health

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
)

func TestSameAuthorization(t *testing.T) {
	for name, c := range map[string]struct {
		brokers []diagnosis.Authorization
		want    []string // the start of each problem
	}{
		"all need logins":   {[]diagnosis.Authorization{{}, {}}, nil},
		"none needs one":    {[]diagnosis.Authorization{{Anonymous: true}, {Anonymous: true}}, nil},
		"an open listener":  {[]diagnosis.Authorization{{}, {Anonymous: true}}, []string{"clients can connect without a login, but only to broker 2"}},
		"all bypass logins": {[]diagnosis.Authorization{{LoginsBypassed: true}, {LoginsBypassed: true}}, []string{"clients of brokers"}},
	} {
		f := Facts{Evidence: diagnosis.Evidence{Views: map[int32]diagnosis.View{}}}
		for i, a := range c.brokers {
			f.Evidence.Views[int32(i+1)] = diagnosis.View{Authorization: a}
		}
		got := sameAuthorization(f)
		if !slices.EqualFunc(got, c.want, strings.HasPrefix) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
