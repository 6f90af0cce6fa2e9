package plugin

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/checksum"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/cmd/internal/tempdir"
	"github.com/quorate/quorate/consensus/consensustest/conformance"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/consensus/jsonlines"
	"github.com/quorate/quorate/core/node/outputfile"
)

// verification holds the options of `plugin verify`.
type verification struct {
	options     conformance.Options
	flags       plugincatalog.Flags
	output      string
	certificate string
	previous    string
	topics      string
	verbose     bool
	trace       bool
}

func newVerify() *cobra.Command {
	v := verification{}
	cmd := &cobra.Command{
		Use:   "verify PATH|NAME [-- ARG...]",
		Short: "Check a consensus backend against the rules of the contract",
		Long: `Check a consensus backend against the rules of the contract.

NAME is a built-in backend, PATH the executable of another one. The real program runs in
one to five processes on 127.0.0.1, which are killed, frozen and cut off while they work.
The exit code is 0 only if every case of the level could be set up, and passed.

A case that cannot run here says why. Some inject storage faults, which plugins made with
the SDK support. One needs root, to mount a file system and fill it. Upgrades need
--previous, an earlier version.

Levels: 1 a single replica; 2 three replicas, crashes and contested elections; 3 partitions,
frozen processes, linearizability and all attacks on the algorithm; 4 all faults together
for a long time. The last line of the report is the verdict.

From level 2 on, a backend with several groups is also judged on whether it can carry
topics. That verdict affects the exit code only with --topics require, or if no other
case is selected.`,
		Example: "  quorate plugin verify etcd-raft --level 3 --quick\n" +
			`  quorate plugin verify ./my-raft --level 2 --sha256 "$(cat my-raft.sha256)" --certificate .`,
		Args: v.flags.Arguments(-1),
		RunE: v.run,
	}
	f := cmd.Flags()
	f.IntVar(&v.options.Level, "level", 2, "the level to check, 1 to 4")
	f.Uint64Var(&v.options.Seed, "seed", 0, "seed of an earlier run, to repeat its random choices (0: random)")
	f.BoolVar(&v.options.Quick, "quick", false, "the short form of every case, for CI")
	f.StringArrayVar(&v.options.SkipAny, "skip", nil, "skip the cases with this number, or this `text` in their name; may be repeated")
	f.StringArrayVar(&v.options.OnlyAny, "only", nil, "run only the cases with this number, or this `text` in their name; may be repeated")
	f.IntVar(&v.options.Parallel, "parallel", 1, "`number` of cases to run at once; cases that take measurements run alone")
	cli.DurationVar(f, &v.options.Soak, "soak", 30*time.Minute, "how long level 4 mixes all faults")
	f.StringVar(&v.topics, "topics", "check", "`mode` for the verdict \"can carry topics\": check, require or skip")
	f.StringVar(&v.previous, "previous", "", "`path` of an earlier version of the plugin: also check upgrades from it")
	v.flags.Register(cmd)
	v.flags.RegisterChecksum(cmd)
	f.StringVar(&v.certificate, "certificate", "", "write a certificate to this `file` if every case passed; in a directory, it gets the name that brokers look for")
	f.StringVarP(&v.output, "output", "o", "table", "`format`: table, json, junit or html")
	f.BoolVarP(&v.verbose, "verbose", "v", false, "show the kit's faults and what the plugins log")
	f.BoolVar(&v.trace, "trace", false, "like --verbose, at debug level, where the Go SDK's package replicated logs every message")
	return cmd
}

// topicsModes are the values of --topics.
var topicsModes = map[string]conformance.TopicsMode{"check": conformance.TopicsChecked, "require": conformance.TopicsRequired, "skip": conformance.TopicsSkipped}

// errNotConformant ends the command after the report has been printed.
var errNotConformant = errors.New("the backend breaks rules of the contract")

func (v *verification) run(cmd *cobra.Command, args []string) (err error) {
	if err := cli.OneOf("output", v.output, "table", "json", "junit", "html"); err != nil {
		return err
	}
	if v.options.Level < 1 || v.options.Level > 4 {
		return cli.Usagef("--level is %d, but must be 1 to 4", v.options.Level)
	}
	v.topics = strings.ToLower(strings.TrimSpace(v.topics))
	if err := cli.OneOf("topics", v.topics, "check", "require", "skip"); err != nil {
		return err
	}
	if v.options.Topics = topicsModes[v.topics]; v.options.Topics == conformance.TopicsRequired && v.options.Level < 2 {
		return cli.Usagef("--topics require needs --level 2 or higher")
	}
	if err := checkOnly(v.options); err != nil {
		return err
	}
	for v.options.Seed == 0 {
		v.options.Seed = uint64(rand.Uint32())
	}
	launch, err := v.flags.Single(cmd, args)
	if err != nil {
		return err
	}
	folder, err := tempdir.Enter("quorate-verify-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, folder.Remove()) }()
	front, path, err := v.front(launch, folder)
	if err != nil {
		return err
	}
	v.options.Backend, front.Plugin.Start.Options = front.Plugin.Start.Options, nil // each case passes its own
	sum, err := checkedSum(path, launch.SHA256)
	if err != nil {
		return err
	}
	if v.previous != "" {
		if v.options.Previous, err = v.earlier(front); err != nil {
			return err
		}
	}
	v.options.Dir, v.options.Log = folder.Dir, front.Log
	flags, err := v.shownFlags(cmd.Context(), launch)
	if err != nil {
		return err
	}
	v.options.Repeat = func(c conformance.Case) string { return v.repeat(flags, c) }
	out := cmd.OutOrStdout()
	if v.certificate != "" { // fail now rather than after the cases; only they reveal the backend's own name
		if _, out, err = cli.OutputFile(cmd, certificateIn(v.certificate, path, front.Plugin.Name), outputfile.Public); err != nil {
			return fmt.Errorf("--certificate: %w", err)
		}
	}
	return v.judge(cmd, out, front, verifyTarget{path, sum, front.Plugin.Lines})
}

// checkedSum returns the checksum of a file, which must be want unless that is empty.
func checkedSum(path, want string) (string, error) {
	sum, err := checksum.File(path)
	if err == nil && want != "" && !strings.EqualFold(sum, want) {
		err = fmt.Errorf("the SHA-256 of %s is %s, not %s", path, sum, want)
	}
	return sum, err
}

// checkOnly refuses an --only that selects nothing. Beside another, it would pass for a case that has run.
func checkOnly(o conformance.Options) error {
	for _, pattern := range o.OnlyAny {
		cases := conformance.Selected(conformance.Options{Level: 4, Topics: o.Topics, Only: pattern})
		if len(cases) == 0 && o.Topics == conformance.TopicsSkipped {
			return fmt.Errorf("no case was run: --only %q matches none that --topics skip leaves", pattern)
		}
		if len(cases) == 0 {
			return fmt.Errorf("no case was run: --only %q matches none; give one number or a part of one name, and repeat the flag for more", pattern)
		}
		if lowest := slices.MinFunc(cases, func(a, b conformance.Case) int { return a.Level - b.Level }); lowest.Level > o.Level {
			return fmt.Errorf("no case was run: --only %q needs --level %d", pattern, lowest.Level)
		}
	}
	return nil
}

// verifyTarget is the executable under test.
type verifyTarget struct {
	path, sha256 string
	lines        bool
}

// earlier returns a copy of front that runs the executable given by --previous.
func (v *verification) earlier(front conformance.Binary) (conformance.Front, error) {
	path, err := filepath.Abs(v.previous)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(path); err != nil {
		return nil, cli.Usagef("--previous: %v", err)
	}
	if front.Plugin.Name == host.External {
		front.Plugin.Path, front.Plugin.SHA256 = path, ""
	} else {
		front.Executable = path
	}
	return front, nil
}

// front returns the backend's launcher and the path of its executable.
func (v *verification) front(launch plugincatalog.Launch, folder *tempdir.Folder) (conformance.Binary, string, error) {
	log := slog.New(slog.DiscardHandler)
	if v.trace {
		log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	} else if v.verbose {
		log = slog.New(slog.NewTextHandler(os.Stderr, nil))
	}
	mark, value := folder.Mark()
	launch.Env[mark] = value
	self, err := os.Executable()
	if err != nil {
		return conformance.Binary{}, "", err
	}
	front := conformance.Binary{ScratchDir: filepath.Join(folder.Dir, "run"), Log: log, Gatekeeper: self}
	if !launch.IsBuiltIn() && !strings.ContainsRune(launch.Backend, filepath.Separator) {
		return front, "", cli.Usagef("there is no built-in backend %q; choose from %s, or give the path of an executable, such as ./%s",
			launch.Backend, strings.Join(server.BackendNames(), ", "), launch.Backend)
	}
	front.Plugin, err = launch.Spec()
	return front, cmp.Or(front.Plugin.Path, self), err
}

// judge runs the kit, prints the report and issues the certificate.
func (v *verification) judge(cmd *cobra.Command, out io.Writer, front conformance.Front, what verifyTarget) error {
	ctx, progress := cmd.Context(), cmd.ErrOrStderr()
	if v.output == "table" {
		progress = out
	}
	lines := caseLines{out: progress, all: v.verbose || v.trace || len(v.options.OnlyAny) > 0}
	report, err := conformance.Run(ctx, front, v.options, lines.print)
	if err != nil {
		return err
	}
	lines.sumUp()
	report.SHA256 = what.sha256
	if err := v.write(out, report); err != nil {
		return err
	}
	err = v.conclude(cmd, progress, report, what)
	_, printErr := fmt.Fprintf(progress, "\n%s\n", report.Verdict())
	return cmp.Or(err, printErr)
}

// caseLines prints a line for each case as it ends. The cases that do not apply share one line, unless all is set.
type caseLines struct {
	out     io.Writer
	all     bool
	omitted int
}

func (c *caseLines) print(r conformance.Result) {
	if r.DoesNotApply() && !c.all {
		c.omitted++
		return
	}
	fmt.Fprint(c.out, r.Line()+"\n"+r.Details())
}

func (c *caseLines) sumUp() {
	switch {
	case c.omitted == 1:
		fmt.Fprintln(c.out, "1 case does not apply to this backend; --verbose lists it")
	case c.omitted > 1:
		fmt.Fprintf(c.out, "%d cases do not apply to this backend; --verbose lists them\n", c.omitted)
	}
}

// conclude returns why the command fails, or writes the certificate if one was asked for.
func (v *verification) conclude(cmd *cobra.Command, progress io.Writer, report *conformance.Report, what verifyTarget) error {
	if report.Incomplete() {
		return fmt.Errorf("level %d was not judged, because not every case could be set up: see the reasons above", report.Level)
	}
	if report.Idle() {
		return errors.New("no case was run: see the reasons above")
	}
	if !report.Passed() {
		if !slices.ContainsFunc(slices.Concat(report.Rules(), report.TopicRules()), func(r conformance.RuleResult) bool { return r.Statement != "" }) {
			return fmt.Errorf("level %d could not be checked: see the failed cases above", report.Level)
		}
		return fmt.Errorf("%w, and fails level %d", errNotConformant, report.Level)
	}
	if topics := report.CarriesTopics(); v.options.Topics == conformance.TopicsRequired && !topics.Earned() {
		return fmt.Errorf("the backend has not earned the verdict \"can carry topics\": %s", topics.Why)
	}
	if v.certificate == "" {
		return nil
	}
	c, err := report.Certificate()
	if err != nil {
		return fmt.Errorf("no certificate: %w", err)
	}
	if what.lines {
		c.Bridge = fmt.Sprintf("quorate %s, format %d", cli.Version(), jsonlines.Format)
	}
	path := certificateIn(v.certificate, what.path, c.Backend)
	if err := writeCertificate(cmd, path, c); err != nil {
		return fmt.Errorf("--certificate: %w", err)
	}
	_, err = fmt.Fprintf(progress, "\ncertificate for level %s: %s\n", c.Grade(), path)
	return err
}

func (v *verification) write(w io.Writer, report *conformance.Report) error {
	switch v.output {
	case "json":
		return report.WriteJSON(w)
	case "junit":
		return report.WriteJUnit(w)
	case "html":
		return report.WriteHTML(w)
	default:
		_, err := fmt.Fprintf(w, "\n%s", report.Summary())
		return err
	}
}
