package options

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestStringsDurationsAndSecrets(t *testing.T) {
	for raw, want := range map[string]string{
		`{}`: "local||1s|[]",
		`{"url": "", "password": "a", "wait": "1m30s"}`: "|a|1m30s|[]",
		`{"wait": 0}`:        "local||0s|[]",
		`{"wait": 5}`:        "with a unit",
		`{"wait": "2h"}`:     "from 0s to 1h0m0s",
		`{"wait": "-1s"}`:    "from 0s to 1h0m0s",
		`{"password": 1234}`: "in quotes",
	} {
		var url, password string
		var wait time.Duration
		s := &Set{}
		s.String(&url, "url", "local", "")
		s.Secret(&password, "password", "")
		s.Duration(&wait, "wait", time.Second, 0, time.Hour, "")
		problems := s.Read([]byte(raw))
		if got := fmt.Sprintf("%s|%s|%v|%v", url, password, wait, problems); !strings.Contains(got, want) || strings.Contains(got, "1234") {
			t.Errorf("%s: got %s, want %s", raw, got, want)
		}
	}
}
