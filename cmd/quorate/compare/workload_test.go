package compare

import (
	"io"
	"strings"
	"testing"
)

func TestWorkloadFlagsAreChecked(t *testing.T) {
	for flags, want := range map[string]string{
		"--record-size 8": "from 16 to 950KiB", "--record-size 1MiB": "from 16 to 950KiB", "--rate 0": "at full speed", "--rate -5": "use 10 to",
		"--rate 100000 --record-size 100KiB": "lower one of them", "--partitions 0": "use 1 to 1000", "-p 1001": "use 1 to 1000",
	} {
		cmd := NewCommand()
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetArgs(strings.Fields("one two " + flags))
		if err := cmd.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", flags, err, want)
		}
	}
}

func TestCommandRepeatsTheWorkload(t *testing.T) {
	for want, w := range map[string]Workload{
		"--seed 0": defaultWorkload, "--record-size 16KiB --rate 50 --partitions 3": {RecordBytes: 16 << 10, Rate: 50, Partitions: 3},
	} {
		if got := command(Config{Workload: w}); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want it to end with %q", got, want)
		}
	}
}

func TestDiffWarnsOfAnotherWorkload(t *testing.T) {
	for want, w := range map[string]Workload{
		"": defaultWorkload, "before: records of 1000 zeros on 12": {}, "before: records of 64 random bytes on 1 partition,": {RecordBytes: 64, Rate: 10, Partitions: 1},
	} {
		before := steady(6, example)
		before.Workload = w
		got := printed(t, func(w io.Writer) error { return PrintDiff(w, saved(t, before), steady(6, example)) })
		if strings.HasPrefix(got, "Warning: the workloads differ") != (want != "") || !strings.Contains(got, want) {
			t.Errorf("%v: got %q, want %q", w, got, want)
		}
	}
}
