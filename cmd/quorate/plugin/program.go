package plugin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/consensus/jsonlines"
)

// simulatedPatience limits an algorithm's answer in the simulator, where no election waits for it.
const simulatedPatience = 10 * time.Second

// testers names the command that tests each kind of program.
var testers = map[string]string{jsonlines.KindAlgorithm: "simulate", jsonlines.KindStore: "test-store"}

// tested is a program that a command talks to without a bridge process.
type tested struct {
	*jsonlines.Program
	options json.RawMessage
	secrets host.Secrets
	// redact must be applied to all output that may quote the program.
	redact func(string) string
}

// withProgram starts the program that a command names, calls test, and ends the program with all that it has started.
func withProgram(cmd *cobra.Command, args []string, flags *plugincatalog.Flags, kind string, test func(context.Context, tested) error) error {
	launch, err := flags.Single(cmd, args)
	if err != nil {
		return err
	}
	if launch.IsBuiltIn() {
		return cli.Usagef("%s is built in; give the path of a program that speaks lines of JSON, such as ./raft.py", launch.Backend)
	}
	spec, err := launch.Spec()
	if err != nil {
		return err
	}
	if _, err := checkedSum(spec.Path, spec.SHA256); err != nil {
		return err
	}
	ctx, stop := cli.UntilHangup(cmd.Context())
	defer stop()
	redactor := host.NewRedactor(spec.Start.Options, spec.Env)
	cfg := jsonlines.Config{
		Path: spec.Path, Args: spec.Args, Env: spec.Environment(), Stderr: cmd.ErrOrStderr(),
		Redact: redactor.Redact, OwnGroup: true, Abort: ctx.Done(),
	}
	if kind == jsonlines.KindAlgorithm {
		cfg.Patience = simulatedPatience
	}
	limit := spec.Supervision.StartTimeout
	late := fmt.Errorf("%s did not answer the request hello within %s; end each answer with a newline, and flush it", launch.Backend, limit)
	starting, cancel := context.WithTimeoutCause(ctx, limit, late)
	defer cancel()
	program, err := jsonlines.Start(starting, cfg)
	if err != nil {
		return redacted(cmp.Or(context.Cause(starting), err), redactor)
	}
	defer program.Close()
	if other := program.Kind(); other != kind {
		return cli.Usagef("%s is of the kind %s; test it with \"quorate plugin %s\"", launch.Backend, other, testers[other])
	}
	secrets := host.SecretsOf(program.Backend().Describe().ConfigSchema)
	redactor.Learn(secrets)
	return redacted(test(ctx, tested{Program: program, options: spec.Start.Options, secrets: secrets, redact: redactor.Redact}), redactor)
}

// redacted returns err, or its text without the secrets if it has any.
func redacted(err error, redactor *host.Redactor) error {
	if err == nil {
		return nil
	}
	if text := redactor.Redact(err.Error()); text != err.Error() {
		return errors.New(text)
	}
	return err
}
