// Toolbox is the container image's second executable. It provides what Testcontainers and compose files expect of
// Kafka's images: a shell, a few utilities, and parts of Kafka's scripts. The name by which it is called selects the
// command; ../toolbox.go lists the links.
//
// A command refuses every option that it does not implement, with exit code 2. The toolbox is a program of its own so
// that neither a node nor Quorate's Go module carries a shell.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/pflag"
)

// call is one run of a command.
type call struct {
	name           string
	args           []string
	stdin          io.Reader
	stdout, stderr io.Writer
}

var commands = map[string]func(call) error{
	"quorate-entrypoint": entrypoint, "run": launch, "launch": launch,
	"sh": shell, "bash": shell,
	"cat": cat, "cut": cut, "grep": grep, "sed": sed,
	"env": env, "seq": seq, "sleep": sleep, "tail": tail, "timeout": timeout,
	"hostname": hostname, "nc": netcat,
	"kafka-topics": kafkaTopics, "kafka-broker-api-versions": kafkaAPIVersions, "kafka-cluster": kafkaCluster, "cub": cub,
	"kafka-storage": kafkaStorage, "zookeeper-server-start": zookeeper,
}

// replacements names the quorate command for each of Kafka's scripts that the toolbox only refuses.
var replacements = map[string]string{
	"kafka-acls": "acl", "kafka-configs": "topic alter, quorate broker config, quorate user or quorate quota",
	"kafka-console-consumer": "consume", "kafka-console-producer": "produce", "kafka-consumer-groups": "group",
	"kafka-metadata-quorum": "consensus status", "kafka-server-start": "serve, with the settings in KAFKA_ variables",
}

func main() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // it is meant for the node, and a container may end with any command
	os.Exit(run(call{filepath.Base(os.Args[0]), os.Args[1:], os.Stdin, os.Stdout, os.Stderr}))
}

// run runs a command, prints its error, and returns the exit code.
func run(c call) int {
	command, ok := commands[strings.TrimSuffix(c.name, ".sh")]
	if !ok {
		command = refuse
	}
	err := command(c)
	if err == nil || errors.Is(err, pflag.ErrHelp) {
		return 0
	}
	exit, ok := errors.AsType[exitError](err)
	if !ok {
		exit = exitError{1, err}
	}
	if exit.cause != nil {
		fmt.Fprintf(c.stderr, "%s: %v\n", c.name, exit.cause)
	}
	return exit.code
}

func refuse(c call) error {
	if other, ok := replacements[strings.TrimSuffix(c.name, ".sh")]; ok {
		return exitError{2, fmt.Errorf("Quorate's image does not have this script; use quorate %s", other)} //nolint:staticcheck // a proper name
	}
	return exitError{127, errors.New("the toolbox has no command of this name")}
}

// exitError is an exit code, and the message to print, if any.
type exitError struct {
	code  int
	cause error
}

func (e exitError) Error() string { return fmt.Sprintf("exit code %d: %v", e.code, e.cause) }

// options are a command's flags, and a summary of everything that the command supports.
type options struct {
	*pflag.FlagSet
	call  call
	usage string
}

func (c call) options(usage string) options {
	flags := pflag.NewFlagSet(c.name, pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Usage = func() { fmt.Fprintf(c.stdout, "usage: %s %s\n", c.name, usage) }
	return options{flags, c, usage}
}

// unlimited is the maximum for a command that takes any number of operands.
const unlimited = -1

// parse reads the flags, and checks the number of operands.
func (o options) parse(least, most int) error {
	switch err := o.Parse(o.call.args); {
	case errors.Is(err, pflag.ErrHelp):
		return err
	case err != nil:
		return o.unsupported("%v", err)
	case o.NArg() < least:
		return o.unsupported("an argument is missing")
	case most != unlimited && o.NArg() > most:
		return o.unsupported("unexpected argument %q", o.Arg(most))
	}
	return nil
}

// unsupported returns an error that also says what the command does support.
func (o options) unsupported(format string, args ...any) error {
	return exitError{2, fmt.Errorf("%s\nQuorate's image supports only: %s %s", fmt.Sprintf(format, args...), o.call.name, o.usage)}
}
