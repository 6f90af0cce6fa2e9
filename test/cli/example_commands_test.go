//go:build integration

package cli

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/twmb/franz-go/pkg/kgo"
)

// shell LINE runs a line in bash. As in a terminal, the directory and the exported variables last, and $! is the
// latest background process.
func shell(ts *testscript.TestScript, neg bool, args []string) {
	file := ts.Getenv("WORK") + "/.shell" // in a file, so that pgrep does not find the line itself
	line := args[0]
	if running := ts.BackgroundCmds(); len(running) > 0 {
		line = strings.ReplaceAll(line, "$!", strconv.Itoa(running[len(running)-1].Process.Pid))
	}
	script := "set -o pipefail\n" + line + "\nstatus=$?\nenv -0 >\"$0.env\"\nexit $status\n"
	ts.Check(os.WriteFile(file, []byte(script), 0o600))
	switch err := ts.Exec("bash", file); {
	case err != nil && !neg:
		ts.Fatalf("%v", err)
	case err == nil && neg:
		ts.Fatalf("unexpected success")
	}
	for variable := range strings.SplitSeq(ts.ReadFile(file+".env"), "\x00") {
		switch name, value, _ := strings.Cut(variable, "="); name {
		case "", "_", "SHLVL":
		case "PWD":
			ts.Check(ts.Chdir(value))
		default:
			ts.Setenv(name, value)
		}
	}
}

// end kills the background processes, and waits until their plugins have followed. Stopping a whole cluster gracefully
// would take seconds, because the last nodes have no majority to hand over to.
func end(ts *testscript.TestScript, _ bool, _ []string) {
	for _, cmd := range ts.BackgroundCmds() {
		_ = cmd.Process.Kill() // it may have ended
	}
	alone(ts, false, nil)
}

// transaction ID TOPIC AGE leaves a transaction open, with one record of that age.
func transaction(ts *testscript.TestScript, _ bool, args []string) {
	age, err := time.ParseDuration(args[2])
	ts.Check(err)
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(ts.Getenv("QUORATE_BOOTSTRAP"), ",")...),
		kgo.TransactionalID(args[0]), kgo.TransactionTimeout(10*time.Minute), kgo.MetadataMinAge(100*time.Millisecond))
	ts.Check(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	ts.Check(client.BeginTransaction())
	record := &kgo.Record{Topic: args[1], Value: fmt.Append(nil, "open in ", args[0]), Timestamp: time.Now().Add(-age)}
	ts.Check(client.ProduceSync(ctx, record).FirstErr())
}
