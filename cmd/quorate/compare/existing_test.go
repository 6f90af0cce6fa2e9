package compare

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/test/must"
)

// The address is no broker's, so a command that gets as far as dialling fails with another text.
func TestFlagsForAnExistingCluster(t *testing.T) {
	const there = " --bootstrap http://127.0.0.1"
	wantRefused(t, map[string]string{
		"a b --user me": "--user is for an existing cluster", "a b --all" + there: "--all is for the clusters that compare starts", "a b --rtt 2ms" + there: "--rtt is for",
		"a b --options {}" + there: "--options is for", "a b --only records,outages" + there: "only the question records", "a b --skip records" + there: "only the question records",
		"a ./b" + there: "without a path or options", "a b?c=d" + there: "without a path or options", "a isr" + there: "isr is always measured",
		"a b --only records --skip outages" + there: "takes a Kafka listener", "a b --profile " + t.TempDir() + "/none": "--profile: ",
	})
}

// The run must be cancelled and not killed, or it could not delete its topic.
func TestClosedTerminalCancelsTheRun(t *testing.T) {
	hangups := make(chan os.Signal, 1) // keeps the test alive if the command does not catch the signal
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must.NoError(t, err)
	defer silent.Close()
	cmd := NewCommand()
	cmd.SetErr(io.Discard)
	cmd.SetOut(io.Discard)
	cmd.SetArgs([]string{"a", "b", "--bootstrap", silent.Addr().String()})
	ended := make(chan error, 1)
	go func() {
		ended <- cmd.Execute()
		silent.Close()
	}()
	conn, err := silent.Accept()
	if err != nil {
		t.Fatal(<-ended)
	}
	defer conn.Close()
	must.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want a cancellation", err)
	}
}

func TestCommandRepeatsTheConnection(t *testing.T) {
	var cmd cobra.Command
	var flags connectionFlags
	var cfg Config
	flags.register(&cmd)
	must.NoError(t, cmd.ParseFlags([]string{"-b", "a:1", "-b", "b:2", "--tls", "--tls-insecure-skip-verify=false", "--user", "tester", "--password-file", "my file"}))
	must.NoError(t, flags.read(&cmd, &cfg))
	wantAll(t, command(cfg), "--bootstrap a:1,b:2 --password-file 'my file' --tls --tls-insecure-skip-verify=false --user tester --seed")
}

func TestTheEnvironmentNamesNoCluster(t *testing.T) {
	t.Setenv(cli.BootstrapVariable, "http://127.0.0.1")
	t.Setenv("QUORATE_PROFILE", t.TempDir()+"/none")
	wantRefused(t, map[string]string{"a b --options {} --all --only cost": "contradict each other"})
}

func onExisting() *Result {
	r := steady(6, figures{"records_mb": {100, 100, 100}})
	r.Focused, r.Cluster = false, &Cluster{ID: "shop", Brokers: 5}
	for c := range r.Contenders {
		r.Contenders[c].Abilities = nil
	}
	return r
}

func TestReportSaysWhatAnExistingClusterCannotShow(t *testing.T) {
	r := saved(t, onExisting())
	for _, write := range []func(io.Writer) error{r.PrintTable, r.PrintMarkdown, r.PrintHTML} {
		got := printed(t, write)
		wantAll(t, got, "Measured on cluster shop with 5 brokers.", "Not measured there: outages, metadata commits, CPU and bytes written", "The clients ran on")
		if strings.Contains(got, "--full") || strings.Contains(got, "SHA-256") || strings.Contains(got, "on one machine") {
			t.Errorf("the report speaks of local clusters: %s", got)
		}
	}
	wantAll(t, printed(t, func(w io.Writer) error { return PrintDiff(w, steady(3, example), r) }), "different clusters (clusters on one machine; cluster shop")
}

func TestInSyncReplicasAnswerForTheirOwnFaults(t *testing.T) {
	r := onExisting()
	r.Faults = []Fault{{Contender: 2, What: "it lost a record"}}
	wantAll(t, answerOf(t, r), "isr cannot be trusted: it lost a record", "Do not use isr,", "throughput 100 MB/s 100 MB/s - ")
}
