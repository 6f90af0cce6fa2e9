package settings

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"
)

func TestOffsetReset(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]time.Duration{
		"latest": 0, "LATEST": 0, "by_duration:PT12H": 12 * time.Hour, "by_duration:P2DT1M": 48*time.Hour + time.Minute, "by_duration:pt0.5s": time.Second / 2,
	} {
		if earliest, age, err := ParseOffsetReset(value); earliest || age != want || err != nil {
			t.Errorf("%s: got %v, %v, %v; want the age %v", value, earliest, age, err, want)
		}
	}
	for _, value := range []string{"Earliest", "by_duration:P99999999999D"} {
		if earliest, _, err := ParseOffsetReset(value); !earliest || err != nil {
			t.Errorf("%s: got %v, %v; want the start of the log", value, earliest, err)
		}
	}
	for _, value := range []string{"", "none", "by_duration", "by_duration:P", "by_duration:P1DT", "by_duration:12h", "by_duration:-PT1H", "by_duration:P1M"} {
		if _, _, err := ParseOffsetReset(value); err == nil {
			t.Errorf("%q is accepted", value)
		}
	}
}

func TestGroupSettingsHaveBounds(t *testing.T) {
	t.Parallel()
	for _, s := range Groups {
		low, high := GroupBounds(s.Name)
		for _, name := range []string{low, high} {
			if _, ok := Broker(name); ok != (s.Inherits != nil) && !s.Fixed() {
				t.Errorf("%s inherits from %v, and brokers have %s: %v", s.Name, s.Inherits, name, ok)
			}
		}
	}
}

func TestGroupSteps(t *testing.T) {
	values := map[string]int{"share.session.timeout.ms": 1, "share.isolation.level": 1, "share.heartbeat.interval.ms": 1, "consumer.session.timeout.ms": 1}
	want := "[[consumer.session.timeout.ms] [share.heartbeat.interval.ms share.session.timeout.ms] [share.isolation.level]]"
	if got := fmt.Sprint(GroupSteps(values)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A restore and its dry run print the values of settings, and leave some out by name.
func TestSettingsThatARestoreMeets(t *testing.T) {
	for _, name := range ofMachines {
		if def, ok := Broker(name); !ok || !def.Dynamic {
			t.Errorf("%s is no dynamic broker setting", name)
		}
	}
	secret := regexp.MustCompile(`password|secret|jaas|\.key$`)
	for _, def := range slices.Concat(Brokers, Groups) {
		if def.Dynamic && secret.MatchString(def.Name) {
			t.Errorf("%s may hold a secret, which a restore would print", def.Name)
		}
	}
}
