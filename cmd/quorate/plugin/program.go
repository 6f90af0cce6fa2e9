package plugin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/catalog"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus/lines"
)

// simulatedPatience limits an algorithm's answer in the simulator, where no election waits for it.
const simulatedPatience = 10 * time.Second

// testers names the command that tests each kind of program.
var testers = map[string]string{lines.KindAlgorithm: "simulate", lines.KindStore: "test-store"}

// startProgram starts the program of a command that talks to it without a bridge process, and returns its options.
// The caller must close it.
func startProgram(cmd *cobra.Command, args []string, flags *catalog.Flags, kind string) (*lines.Program, json.RawMessage, error) {
	launch, err := flags.Single(cmd, args)
	if err != nil {
		return nil, nil, err
	}
	if launch.IsBuiltIn() {
		return nil, nil, cli.Usagef("%s is built in; give the path of a program that speaks lines of JSON, such as ./raft.py", launch.Backend)
	}
	spec, err := launch.Spec()
	if err != nil {
		return nil, nil, err
	}
	if _, err := checkedSum(spec.Path, spec.SHA256); err != nil {
		return nil, nil, err
	}
	cfg := lines.Config{Path: spec.Path, Args: spec.Args, Env: spec.Environment(), Stderr: cmd.ErrOrStderr()}
	if kind == lines.KindAlgorithm {
		cfg.Patience = simulatedPatience
	}
	limit := spec.Supervision.StartTimeout
	late := fmt.Errorf("%s did not answer the request hello within %s; end each answer with a newline, and flush it", launch.Backend, limit)
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), limit, late)
	defer cancel()
	program, err := lines.Start(ctx, cfg)
	if err != nil {
		return nil, nil, cmp.Or(context.Cause(ctx), err)
	}
	if other := program.Kind(); other != kind {
		program.Close()
		return nil, nil, cli.Usagef("%s is of the kind %s; test it with \"quorate plugin %s\"", launch.Backend, other, testers[other])
	}
	return program, spec.Start.Options, nil
}
