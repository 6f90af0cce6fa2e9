package main

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/google/uuid"
)

const (
	programs = "/usr/bin"
	quorate  = programs + "/quorate"

	// readyLine holds the phrases of Kafka's log for which the Testcontainers modules wait. The id is always 1, as theirs is.
	readyLine = "quorate is ready; in Kafka's words: Transitioning from RECOVERY to RUNNING, [KafkaServer id=1] started, Kafka Server started"

	zookeeperVariable = "KAFKA_ZOOKEEPER_CONNECT"
	// zookeeperMark exists once a script has asked for a ZooKeeper in this container.
	zookeeperMark = "/tmp/.zookeeper-requested"
	// zookeeperWait is how long launch waits for that request, which scripts make in the background.
	zookeeperWait = 20 * time.Second
)

// entrypoint runs quorate with the container's arguments, unless they begin with a path or a program of the image.
func entrypoint(c call) error {
	if len(c.args) > 0 && isProgram(c.args[0]) {
		return become(c.args)
	}
	return become(append([]string{quorate}, c.args...))
}

// isProgram does not search the PATH, where a derived image may have a program with the name of a quorate command.
func isProgram(name string) bool {
	if name == "quorate" || strings.Contains(name, "/") && !strings.HasPrefix(name, "-") {
		return true
	}
	target, err := os.Readlink(filepath.Join(programs, name))
	return err == nil && filepath.Base(target) == "quorate-toolbox"
}

// become replaces this process with a program.
func become(args []string) error {
	path, err := exec.LookPath(args[0])
	if err != nil {
		return exitError{127, err}
	}
	err = syscall.Exec(path, args, os.Environ())
	if errors.Is(err, syscall.ENOEXEC) {
		err = syscall.Exec(shellPath, append([]string{"sh", path}, args[1:]...), os.Environ())
	}
	return exitError{126, fmt.Errorf("run %s: %w", path, err)}
}

// launch starts the node in place of the scripts that start Kafka.
func launch(c call) error {
	if err := c.options("(no arguments)").parse(0, 0); err != nil {
		return err
	}
	// A ZooKeeper elsewhere may join several brokers, so the variable stays, and the node refuses it.
	if os.Getenv(zookeeperVariable) == "localhost:2181" && appears(zookeeperMark, zookeeperWait) {
		if err := os.Unsetenv(zookeeperVariable); err != nil {
			return err
		}
	}
	return become([]string{quorate, "serve", "--announce", readyLine})
}

// appears reports whether a file exists within a time limit.
func appears(path string, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return retry(ctx, func() error {
		_, err := os.Stat(path)
		return err
	}, func(err error) bool { return errors.Is(err, fs.ErrNotExist) }) == nil
}

// zookeeper records that the node is alone, as is a broker whose ZooKeeper runs in its own container.
func zookeeper(c call) error {
	if err := c.options("FILE").parse(1, 1); err != nil {
		return err
	}
	fmt.Fprintf(c.stderr, "%s: no ZooKeeper is started; a node in this container runs alone and needs none\n", c.name)
	return os.WriteFile(zookeeperMark, nil, 0o644)
}

func kafkaStorage(c call) error {
	o := c.options("random-uuid | format [--ignore-formatted] [-t ID] [-c FILE]")
	id := o.StringP("cluster-id", "t", "", "")
	o.StringP("config", "c", "", "")
	o.BoolP("ignore-formatted", "g", false, "")
	if err := o.parse(1, 1); err != nil {
		return err
	}
	switch o.Arg(0) {
	case "random-uuid":
		_, err := fmt.Fprintln(c.stdout, randomID())
		return err
	case "format":
		fmt.Fprintf(c.stderr, "%s: nothing to format; a node prepares its data directory when it starts, and takes its settings from the environment\n", c.name)
		if *id != "" && *id != cmp.Or(os.Getenv("CLUSTER_ID"), os.Getenv("KAFKA_CLUSTER_ID")) {
			fmt.Fprintf(c.stderr, "%s: warning: the cluster's id will not be %s; set CLUSTER_ID to choose it\n", c.name, *id)
		}
		return nil
	default:
		return o.unsupported("unknown command %q", o.Arg(0))
	}
}

// randomID returns an id in Kafka's form that cannot be mistaken for an option.
func randomID() string {
	id := uuid.New()
	id[0] &= 0x7f // the first character is a letter
	return formatID(id)
}

func formatID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }
