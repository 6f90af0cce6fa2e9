package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestMain makes the test's executable the toolbox when it is called through a link.
func TestMain(m *testing.M) {
	if !strings.HasSuffix(os.Args[0], ".test") {
		main()
	}
	m.Run()
}

// install returns a directory with a link for each command.
func install(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	self, err := os.Executable()
	for name := range commands {
		err = errors.Join(err, os.Symlink(self, filepath.Join(dir, name)))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestScripts(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	bin := install(t)
	for _, tt := range []struct {
		script string
		code   int
		stdout string
		stderr string // a part of it
	}{
		{`sh -euo pipefail -c 'echo $0 $1; false | cat; echo no' name one`, 1, "name one\n", ""},
		{`bash -lc 'exit 7'`, 7, "", ""},
		{`echo 'echo $1' >s; sh s -x; echo 'echo piped' | sh`, 0, "-x\npiped\n", ""},
		{`sh absent`, 127, "", "absent"},
		{`sh -c 'if'`, 2, "", "if"},
		{`sh -Z`, 2, "", "supports only"},
		{`curl localhost`, 127, "", "curl"},
		{`A=1; export B=2; C=3 env D=4 sh -c 'echo $A$B$C$D'; unset B; env | grep -c ^B=`, 1, "234\n0\n", ""},
		{`sleep infinity & kill $!; wait $!`, 143, "", ""},
		{`sh -c 'seq 1 &' | cat`, 0, "1\n", ""},
		{`sleep soon`, 2, "", "not a number of seconds"},
		{`timeout 0.01 sleep infinity`, 124, "", ""},
		{`timeout 10m sh -c 'exit 3'`, 3, "", ""},
		{`timeout 10m sleep 0.01`, 0, "", ""},
		{`seq 2; seq 4 5`, 0, "1\n2\n4\n5\n", ""},
		{`printf 'a b\nc\n' | cut -d' ' -f2`, 0, "b\nc\n", ""},
		{`cut -f1-3`, 2, "", "supports only"},
		{`printf 'a+\naa\nb\n' >f; grep a+ f; grep -Ex a+ f; grep 'b\|c' f; grep -vc a f`, 0, "a+\naa\nb\n1\n", ""},
		{`printf 'a.b\naxb\nA.B c\na.bc\n' | grep -Fiw a.b`, 0, "a.b\nA.B c\n", ""},
		{`printf '(\nx\n' | grep '[(|]'`, 0, "(\n", ""},
		{`echo a | grep -q b`, 1, "", ""},
		{`grep a absent`, 2, "", "absent"},
		{`grep '\(a\)\1'`, 2, "", "supports only"},
		{`printf 'keep\ndrop it\n' >f; sed -i /drop/d f; cat f - <f`, 0, "keep\nkeep\n", ""},
		{`sed s/a/b/`, 2, "", "supports only"},
		{`nc -zv -w 60 127.0.0.1 $PORT && echo >/dev/tcp/127.0.0.1/$PORT`, 0, "", "succeeded"},
		{`nc -z 127.0.0.1 0 || echo >/dev/tcp/127.0.0.1/0 || echo closed`, 0, "closed\n", "/dev/tcp/127.0.0.1/0"},
		{`exec 3<>/dev/tcp/127.0.0.1/$PORT && exec 3>&- && echo open`, 0, "open\n", ""},
		{`exec 6<>"/dev/tcp/127.0.0.1/0"`, 1, "", "/dev/tcp/127.0.0.1/0"},
		{`exec 3<>file`, 1, "", "unsupported"},
		{`((sleep 0 && echo topic >f)&) && until [ -s f ]; do sleep 0.01; done; cat f`, 0, "topic\n", ""},
		{`set -e; trap 'echo no' TERM; trap 'echo end' SIGINT EXIT; echo on`, 0, "on\nend\n", "will not run"},
		{`timeout 0.2 tail -f /dev/null`, 124, "", ""},
		{`tail file`, 2, "", "supports only"},
		{`exec /bin/sh -c 'trap "echo reloaded; exit" HUP; kill -HUP $PPID; for i in $(seq 600); do sleep 0.1; done'`, 0, "reloaded\n", ""},
		{`nc 127.0.0.1 $PORT`, 2, "", "-z is missing"},
		{`kafka-storage random-uuid | grep -Ecx '[A-Za-z][A-Za-z0-9_-]{21}'`, 0, "1\n", ""},
		{`kafka-storage format -t other`, 0, "", "will not be other"},
		{`kafka-storage format --add-scram x`, 2, "", "--add-scram"},
		{`kafka-topics --list`, 2, "", "--bootstrap-server is missing"},
		{`kafka-topics --zookeeper zk:2181 --list`, 2, "", "--zookeeper"},
		{`kafka-topics --list --create`, 2, "", "choose one action"},
		{`kafka-topics --list --partitions 3`, 2, "", "--partitions does not apply to --list"},
		{`kafka-topics --delete`, 2, "", "--delete needs --topic"},
		{`kafka-topics --list --command-config client.properties`, 2, "", "client.properties is not read"},
	} {
		t.Run(tt.script, func(t *testing.T) {
			var stdout, stderr strings.Builder
			cmd := exec.Command(filepath.Join(bin, "sh"), "-c", tt.script)
			cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = t.TempDir(), []string{"PATH=" + bin, "PORT=" + port}, &stdout, &stderr
			if err := cmd.Run(); cmd.ProcessState == nil {
				t.Fatal(err)
			}
			if code := cmd.ProcessState.ExitCode(); code != tt.code || stdout.String() != tt.stdout || !strings.Contains(stderr.String(), tt.stderr) {
				t.Errorf("got %d, %q and %q; want %d, %q and %q", code, &stdout, &stderr, tt.code, tt.stdout, tt.stderr)
			}
		})
	}
}

func TestConversationSurvivesAMistake(t *testing.T) {
	var stdout, stderr strings.Builder
	c := call{name: "sh", stdin: &typist{"a=1\n", ")\n", "if true; then\n", "echo $a; fi\n", "exit 4\n"}, stdout: &stdout, stderr: &stderr}
	runner, err := newRunner(call{stdout: &stdout, stderr: &stderr}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := shellError(converse(runner, c)); !errors.Is(err, exitError{code: 4}) || stdout.String() != "1\n" || !strings.Contains(stderr.String(), "sh: ") {
		t.Errorf("got %v, %q and %q", err, &stdout, &stderr)
	}
}

// typist returns a line at a time, as a terminal does.
type typist []string

func (lines *typist) Read(p []byte) (int, error) {
	if len(*lines) == 0 {
		return 0, os.ErrClosed
	}
	n := copy(p, (*lines)[0])
	*lines = (*lines)[1:]
	return n, nil
}

func TestRetryKeepsTheReason(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	attempts := 0
	err := retry(ctx, func() error {
		attempts++
		if attempts == 3 {
			cancel()
			return ctx.Err()
		}
		return fmt.Errorf("attempt %d", attempts)
	}, func(error) bool { return true })
	if err == nil || err.Error() != "attempt 2" {
		t.Errorf("got %v", err)
	}
}
