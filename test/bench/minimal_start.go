package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
)

// startMinimal runs each minimal broker in its own process, like those that it is compared with.
func (r *runner) startMinimal(variant string, nodes int) (_ *server, err error) {
	var cmds []*exec.Cmd
	s := &server{stop: func() {
		for _, cmd := range cmds {
			_ = cmd.Process.Kill() // it may have ended
		}
		for _, cmd := range cmds {
			_ = cmd.Wait() // killed
		}
	}}
	defer func() {
		if err != nil {
			s.stop()
		}
	}()
	if s.dir, err = r.directory(); err != nil {
		return nil, err
	}
	cluster := make([]minimalAddrs, nodes)
	var inputs []io.Writer
	for i := range cluster {
		cmd, stdin, stdout, err := r.execMinimal(variant, nodeDir(s, i))
		if err != nil {
			return nil, err
		}
		cmds, inputs = append(cmds, cmd), append(inputs, stdin)
		if err := json.NewDecoder(stdout).Decode(&cluster[i]); err != nil {
			return nil, fmt.Errorf("start a minimal broker: %w", err)
		}
		s.pids, s.bootstrap = append(s.pids, cmd.Process.Pid), append(s.bootstrap, cluster[i].Client.String())
	}
	return s, json.NewEncoder(io.MultiWriter(inputs...)).Encode(cluster)
}

func nodeDir(s *server, i int) string { return filepath.Join(s.dir, strconv.Itoa(i+1)) }

// discardSegments frees the disk space of a turn, as deleting its topic does. The brokers continue after a hole.
func discardSegments(s *server) (err error) {
	for i := range s.pids {
		err = errors.Join(err, os.Truncate(filepath.Join(nodeDir(s, i), segmentFile), 0))
	}
	return err
}

func (r *runner) execMinimal(variant, dir string) (cmd *exec.Cmd, stdin io.Writer, stdout io.Reader, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, nil, nil, err
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, nil, nil, err
	}
	cmd = exec.Command(self, "-serve-minimal", variant, "-dir", dir)
	cmd.Stderr, cmd.SysProcAttr = r.log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if stdin, err = cmd.StdinPipe(); err != nil {
		return nil, nil, nil, err
	}
	if stdout, err = cmd.StdoutPipe(); err != nil {
		return nil, nil, nil, err
	}
	return cmd, stdin, stdout, cmd.Start()
}
