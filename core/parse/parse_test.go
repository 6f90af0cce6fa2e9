package parse

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/quorate/quorate/test/must"
)

// table checks each text's result or, after an exclamation mark, a part of its error.
func table[T any](t *testing.T, read func(string) (T, error), cases map[string]string) {
	t.Helper()
	for text, want := range cases {
		got, err := read(text)
		part, fails := strings.CutPrefix(want, "!")
		if fails != (err != nil) || fails && !strings.Contains(err.Error(), part) || !fails && fmt.Sprint(got) != want {
			t.Errorf("%q: got %v, %v, want %s", text, got, err, want)
		}
	}
}

func TestDuration(t *testing.T) {
	table(t, Duration, map[string]string{
		"0": "0s", "010s": "10s", "7 Days": "168h0m0s", "1 d 2 h": "26h0m0s", "−1w": "-168h0m0s", "'5\u00a0min'": "5m0s", "6m": "6m0s",
		"1H30M": "1h30m0s", "5M30S": "5m30s", "PT6M": "6m0s", "P1DT0.5S": "24h0m0.5s", "1_000MS": "1s",
		"6M": "!for 6 minutes, write 6min; for 6 months, write 180d", "-1 M": "!write -30d", "1M2d": "!months",
		"30": "!write 30s; for milliseconds, write 30ms", "1,500s": "!write 1500s; for a decimal comma, write 1.5s",
		"6 months": "!in days", "1y": "!in days", "P6M": "!not a duration", "1h30": "!not a duration", "1:30": "!not a duration",
		"": "!not a duration", "--1s": "!not a duration", "1 000 ms": "!not a duration", "999999d": "!too large",
	})
	for _, text := range []string{"+5s", "-0", "1.h", ".5m", "1s1h", "1µs", "1μs", "1us3ns", "2562047h47m16.854775807s"} {
		want, _ := time.ParseDuration(text)
		table(t, Duration, map[string]string{text: want.String()})
	}
}

func TestSize(t *testing.T) {
	table(t, Size, map[string]string{
		"010": "10", "1e6": "1000000", "2mb": "2000000", "1.5 GiB": "1610612736", "10Mi": "10485760", "5 bytes": "5", "9223372036854775807": "9223372036854775807",
		"1G": "!for 1000000000 bytes, write 1GB; for 1073741824 bytes, write 1GiB", "1,024 KB": "!ambiguous", "1,5GB": "!not a size",
		"-1": "!not a size", "1MB/s": "!not a size", "10Mbit": "!not a size", "0.1": "!less than one byte", "9000PiB": "!too large",
	})
	table(t, Rate, map[string]string{"1 MB/s": "1000000", "1.500MB": "1500000", "500.000": "!write 500000; for a decimal point, write 500", "1000.000": "1000"})
	for _, n := range []int64{0, 1000, 1024, 1025 << 10, 3 << 30} {
		table(t, Size, map[string]string{FormatSize(n): fmt.Sprint(n)})
	}
}

func TestCount(t *testing.T) {
	table(t, Count, map[string]string{
		"010": "10", "1_000": "1000", "5k": "5000", "2.5 K": "2500", "1.5M": "1500000", "1e3": "1000", "1.250k": "1250",
		"5.000": "!write 5000", "1.5": "!not a whole number", "-5": "!not a count", "5kb": "!not a count", "": "!not a count", "1e30": "!too large",
	})
}

func TestShare(t *testing.T) {
	table(t, Share, map[string]string{
		"5%": "0.05", "2.5 %": "0.025", "0%": "0", "5": "!not a percentage", "0.05": "!not a percentage", "-5%": "!not a percentage", "%": "!not a percentage",
	})
}

func TestSetting(t *testing.T) {
	table(t, func(pair string) (string, error) {
		name, value, _ := strings.Cut(pair, "=")
		return Setting(name, value)
	}, map[string]string{
		"retention.ms=1.5h": "5400000", "retention.ms=-1": "-1", "retention.ms=9007199254740993": "9007199254740993", "retention.ms=365000d": "31536000000000",
		"retention.ms=P7D": "604800000", "retention.ms=week": "week", "log.retention.hours=7d": "168", "segment.bytes=0x10": "0x10", "segment.bytes=0b": "0",
		"retention.bytes=1 GiB": "1073741824", "leader.replication.throttled.rate=1MB/s": "1000000", "cleanup.policy=1 d": "1 d",
		"retention.ms=6M": "!ambiguous", "retention.ms=-1 d": "!negative", "retention.ms=1e30 d": "!too large", "retention.ms=1 GiB": "!not a duration",
		"retention.ms=1us": "!less than one", "log.retention.hours=90min": "!whole number of hours", "retention.bytes=6M": "!ambiguous",
		"retention.ms=1.095 days": "!write 1095 days; for a decimal point, write 1.0950 days", "retention.ms=1.0950 days": "94608000",
		"retention.bytes=1.500 MB": "!write 1500 MB; for a decimal point, write 1.5 MB", "retention.ms=0.125s": "125",
		"retention.ms=6m": "!for 6 minutes, write 6min; for 6 months, write 180d", "retention.ms=6min": "360000", "retention.ms=180d": "15552000000",
		"retention.ms=1 m 15 d": "!write 1min 15 d; for 1 months, write 30d 15 d", "retention.ms=2w 1M": "!write 2w 1min", "retention.ms=+1.5m": "!write +45d",
		"retention.ms=1h30m": "5400000", "retention.ms=5m30s": "330000", "retention.ms=PT6M": "360000", "retention.ms=6ms": "6",
		"log.retention.hours=120m": "!months", "log.retention.minutes=6m": "!months", "local.retention.ms=1m": "!months", "offsets.retention.minutes=3m": "!months",
		"log.cleaner.delete.retention.ms=1m": "!months", "min.compaction.lag.ms=1m": "!months", "producer.id.expiration.ms=1m": "!months",
		"transactional.id.expiration.ms=1m": "!months", "remote.log.delete.delay.ms=1m": "!months", "retention.bytes=6m": "!write 6MB",
		"segment.ms=6m": "360000", "log.retention.check.interval.ms=5m": "300000",
	})
}

func TestTime(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	must.NoError(t, err)
	now := time.Date(2026, 1, 31, 12, 0, 0, 0, berlin)
	table(t, func(text string) (string, error) {
		at, err := Time(text, now)
		return at.UTC().Format("01-02 15:04"), err
	}, map[string]string{
		"Now": "01-31 11:00", "-7d": "01-24 11:00", "2 hours ago": "01-31 09:00", "@1769850000": "01-31 09:00", "@1769850000000": "01-31 09:00",
		"2026-10-25 01:30": "10-24 23:30", "2026-10-25 03:30": "10-25 02:30", "2026-10-25 02:30+01:00": "10-25 01:30",
		"2026-10-25 02:30": "!02:30:00+02:00; for the zone after it, write 2026-10-25T02:30:00+01:00", "2026-03-29 02:30": "!ambiguous",
		"01/02/2026": "!not a time", "2h": "!not a time", "-6M": "!months", "6M ago": "!months", "@x": "!not a time",
	})
	for offset, refused := range map[int64]bool{
		1769850000: true, 1769850000e3: true, 1769850000e6: true, 1769850000e9: true, 20260131: true, 20260131090000: true,
		101: false, 1e9: false, 1<<31 - 1: false, 9999999999: false, 1<<63 - 1: false,
	} {
		if err := CheckOffset(offset, 100, now); IsAmbiguous(err) != refused || refused && !strings.Contains(err.Error(), "write 2026-01-31T") {
			t.Errorf("offset %d: got %v", offset, err)
		}
		must.NoError(t, CheckOffset(offset, offset, now))
	}
}

func TestAddresses(t *testing.T) {
	table(t, func(text string) (string, error) {
		all, secure, err := Servers(text, Address)
		return fmt.Sprint(all, secure), err
	}, map[string]string{
		"SASL_SSL://a:1,b": "[a:1 b] true", `"a:1, b:2;c:3"`: "[a:1 b:2 c:3] false", `"a:1","b:2"`: "[a:1 b:2] false", "INTERNAL://a:1/": "[a:1] false",
		"::1,[::1],[::1]:9,:9": "[[::1] [::1] [::1]:9 :9] false", "SSL://a:1,PLAINTEXT://b:2": "!for TLS, write SSL://a:1",
		"::1:9092": "!write [::1]:9092; for an IPv6 address without a port, write [::1:9092]", "::1:19092": "!needs brackets",
		"9092": "!not an address", "a:1/b": "!not an address", "a:1:2": "!not an address", "bootstrap.servers=a:1": "!not an address", "a:0": "!no port", "u:p@a:1": "!before an @",
		"a:9092,9093": "[a:9092 a:9093] false", "a 9092": "!not an address",
	})
	table(t, Listener, map[string]string{
		"A://:::9092": "[::]:9092", "A://::1:9092": "[::1]:9092", "[::1]:1": "[::1]:1", "A://:1": ":1", "A://127.0.0.1:1/": "127.0.0.1:1",
		"A://a": "!not an address", "A://[::1]": "!not an address",
	})
	table(t, Bind, map[string]string{":0": ":0", "a": "!not an address", "SSL://:9093": "!prefix SSL://"})
	table(t, Advertised, map[string]string{"\ta:1\u00a0": "a:1", "[::]:1": "!no host", "a:0": "!no port"})
}

func TestPath(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(t.TempDir())
	for _, dir := range []string{"~/old", "~/both", home + "/both", "'q'", "-"} {
		must.NoError(t, os.MkdirAll(dir, 0o700))
	}
	table(t, Path, map[string]string{
		"": "", `""`: `""`, "-": "-", "a/~": "a/~", "~/new/": home + "/new/", `"~/a b"`: home + "/a b", "~no-such-user/a": "~no-such-user/a",
		"~/old": "~/old", "'q'": "'q'", "~/both": "!write ./~/both", "$HOME/a": "!the value of $HOME",
	})
	table(t, func(text string) (string, error) { return PathFrom("etc", text) }, map[string]string{"a": "etc/a", "/a": "/a", "~/a": home + "/a"})
	table(t, ReadFile, map[string]string{"-": "!write ./-"})
	t.Setenv("HOME", "")
	table(t, Path, map[string]string{"~/new": "!full path"})
}

func TestOnlyAURLHasALogin(t *testing.T) {
	const text = "https://ann:p@ss@node:9644/q"
	if e, err := URL(text); err != nil || e != (Endpoint{Scheme: "https", Login: "ann:p@ss@", Host: "node", Port: 9644, Path: "/q"}) {
		t.Errorf("got %#v, %v", e, err)
	}
	if _, err := Address(text); err == nil || strings.Contains(err.Error(), "p@ss") {
		t.Errorf("got %v, want a refusal without the password", err)
	}
}
