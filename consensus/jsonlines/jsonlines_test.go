package jsonlines

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/replicated/simulation"
	"github.com/quorate/quorate/consensus/sdk/stored"
)

const (
	algorithmHello = `"format":1,"kind":"algorithm","name":"mine","version":"1","peer_protocol":1`
	storeHello     = `"format":1,"kind":"store","name":"mine","version":"1","max_value_bytes":65536`
)

// shell returns a program that answers hello with the given fields, and then runs a script for each request. The script
// has the request in $line, and may call answer with the fields of its own.
func shell(hello, script string) Config {
	const frame = `answer() { printf '{"n":%%s%%s}\n' $n "${1:+,$1}"; }
n=1; read -r line; answer '%s'
while read -r line; do n=$((n+1)); %s
done`
	return Config{Path: "/bin/sh", Args: []string{"-c", fmt.Sprintf(frame, hello, script)}, Stderr: io.Discard}
}

func start(t *testing.T, cfg Config) *Program {
	t.Helper()
	p, err := Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("got the error %v, want one with %q", err, part)
		}
	}
}

func TestWrongHelloIsExplained(t *testing.T) {
	option := func(fields string) string { return algorithmHello + `,"options":[{"name":"x",` + fields + `}]` }
	for want, hello := range map[string]string{
		`"format" must be 1`:                       `"format":2,"novel":true`,
		`/title is an unknown field`:               algorithmHello + `,"title":1`,
		`"kind" must be`:                           `"format":1,"name":"a","version":"1"`,
		`"name" must have`:                         `"format":1,"name":"../a"`,
		`needs the field "version"`:                `"format":1,"name":"a"`,
		`needs the field "peer_protocol"`:          `"format":1,"kind":"algorithm","name":"a","version":"1"`,
		`a store has no field "peer_protocol"`:     storeHello + `,"peer_protocol":1`,
		`"max_value_bytes" must be from`:           strings.Replace(storeHello, "65536", "1", 1),
		`there is no capability "prevote"`:         algorithmHello + `,"capabilities":["prevote"]`,
		`/capabilities must be a list`:             algorithmHello + `,"capabilities":"pre_vote"`,
		`it is not JSON`:                           algorithmHello + `,`,
		`"x" needs one of the types`:               option(`"type":"int"`),
		`"x" needs the field "min"`:                option(`"type":"integer","default":1`),
		`"x" has a default outside its range`:      option(`"type":"integer","default":0,"min":1,"max":2`),
		`"x" has a range that no duration`:         option(`"type":"duration","default":0,"min":-1,"max":2`),
		`"x" needs a default that is true or`:      option(`"type":"boolean","default":1`),
		`"x" has no field "default"`:               option(`"type":"secret","default":"a"`),
		`"x" has a default that is not among`:      option(`"type":"string","default":"a","choices":["b"]`),
		`the option "x" needs a name of its own, `: option(`"type":"secret"},{"name":"x","type":"secret"`),
	} {
		_, err := Start(t.Context(), shell(hello, ":"))
		wantError(t, err, want, hello)
	}
}

func TestNullCountsAsMissing(t *testing.T) {
	if err := new(stepAnswer).read([]byte(`{"n":2,"error":null,"do":[[{"op":"campaign","body":null,"peer":null}]]}`), 1); err != nil {
		t.Error(err)
	}
	start(t, shell(algorithmHello+`,"options":[{"name":"x","type":"secret","default":null,"choices":null}]`, ":"))
	_, err := Start(t.Context(), shell(algorithmHello+`,"options":[{"name":"x","type":"boolean","default":null}]`, ":"))
	wantError(t, err, `"x" needs the field "default"`)
}

func TestProgramThatCannotStartIsExplained(t *testing.T) {
	path := filepath.Join(t.TempDir(), "raft.py")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := Start(t.Context(), Config{Path: path, Stderr: io.Discard})
	wantError(t, err, "chmod")
	_, err = Start(t.Context(), Config{Path: "/bin/sh", Args: []string{"-c", "echo SyntaxError: oops >&2; exit 3"}, Stderr: io.Discard})
	wantError(t, err, "sh has ended (exit status 3) after printing: SyntaxError: oops")
	_, err = Start(t.Context(), shell(`"error":"line 3\nNameError"`, ":"))
	wantError(t, err, "sh reports an error at hello:\nline 3\nNameError")
}

func simulate(t *testing.T, p *Program) error {
	t.Helper()
	req := simulation.Request{Seed: 1, Effort: 0.0001, Out: t.TempDir(), Repeat: "again ", Log: io.Discard, Notices: io.Discard}
	_, err := simulation.Simulate(t.Context(), simulation.Config{New: p.Backend}, req)
	return err
}

func TestMisbehavingAlgorithmIsReportedWithoutOurStack(t *testing.T) {
	for name, test := range map[string]struct {
		script string
		want   []string
	}{
		"dies":            {`echo oops >&2; exit 3`, []string{"rule L8", "has ended (exit status 3) after printing: oops"}},
		"closes stdout":   {`exec >&-`, []string{"has closed its stdout"}},
		"hangs":           {`:`, []string{"did not answer request 2 (step)", "flush"}},
		"hangs mid-line":  {`printf debug; answer '"do":[[]]'`, []string{`did not answer`, `it printed: debug{"n":2`}},
		"endless line":    {`head -c 17000000 /dev/zero`, []string{"a line of more than 16 MiB"}},
		"wrong number":    {`echo '{"do":[[]],"n":"2"}'`, []string{"n is not that of an open request", `"n":"2"`}},
		"raises":          {`answer '"error":"File raft.py, line 7\nKeyError"'`, []string{"reports an error", "  File raft.py, line 7\n  KeyError"}},
		"empty answer":    {`answer`, []string{`either "do" or "error"`}},
		"no progress":     {`answer '"do":[]'`, []string{`"do" must have 1 to 2 lists`}},
		"flat list":       {`answer '"do":[{"op":"lead"}]'`, []string{"/do/0 must be a list"}},
		"unknown action":  {`answer '"do":[[{"op":"jump","line":12}]]'`, []string{`/do/0/0 in line 12: "op" is "jump"`}},
		"misspelt field":  {`answer '"do":[[{"op":"commit","idx":1}]]'`, []string{"/do/0/0/idx is an unknown field", `{"op":"commit","idx":1}`}},
		"null field":      {`answer '"do":[[{"op":"commit","index":null}]]'`, []string{`"commit" needs the field "index"`}},
		"null body":       {`answer '"do":[[{"op":"send","peer":2,"body":null}]]'`, []string{`"send" needs the field "body"`}},
		"future round":    {`answer '"do":[[{"op":"confirm","round":9,"line":41}]]'`, []string{"rule R1", "confirms round 9", `"confirm" in line 41 of sh`}},
		"foreign field":   {`answer '"do":[[{"op":"campaign","term":1}]]'`, []string{`"campaign" has no field "term"`}},
		"negative number": {`answer '"do":[[{"op":"commit","index":-1}]]'`, []string{"/do/0/0/index must be a whole number"}},
		"large body":      {`answer "$(printf '"do":[[{"op":"send","peer":2,"body":"%070000d"}]]' 0)"`, []string{"more than 64 KiB"}},
		"stray append":    {`answer '"do":[[{"op":"append"}]]'`, []string{`can only answer the event "receive"`}},
		"outdated state":  {`answer '"do":[[{"op":"set_term","term":2,"vote":1},{"op":"lead"}],[]]'`, []string{"the answer must end there"}},
		"breaks a rule":   {`answer '"do":[[{"op":"commit","index":9,"line":40}]]'`, []string{"rule D1", `"commit" in line 40 of sh, for the event "start"`}},
		"prints":          {`echo; echo hi; echo '{"a":1}'; answer '"error":"got here"'`, []string{"got here"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := start(t, shell(algorithmHello, test.script))
			p.cfg.Patience = time.Minute
			if strings.HasPrefix(name, "hangs") {
				p.cfg.Patience = 4 * watchInterval
			}
			err := simulate(t, p)
			wantError(t, err, append(test.want, "Repeat it: again ")...)
			if err != nil && strings.Contains(err.Error(), ".go:") {
				t.Errorf("the report shows Go's stack:\n%v", err)
			}
		})
	}
}

func TestEventsOfAWakeUpShareARequest(t *testing.T) {
	requests := filepath.Join(t.TempDir(), "requests")
	script := `echo "$line" >>` + requests + `; if [ $n -lt 3 ]; then answer '"do":[[]]'; else answer '"error":"enough"'; fi`
	wantError(t, simulate(t, start(t, shell(algorithmHello, script))), "enough")
	content, err := os.ReadFile(requests)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Split(string(content), "\n")
	const numbers = `"log":1,"state":{"term":1,"vote":0,"last":1,"durable":1,"committed":1,"round":0,"successor":0,"may_lead":true`
	for i, parts := range [][]string{
		{`{"n":2,"request":"step",` + numbers + `,"voters":[`, `"terms":[[0,0],[1,1]]},"events":[{"event":"start","id":`, `"options":{}},{"event":"advance"}]}`},
		{`{"n":3,"request":"step",` + numbers + `},"events":[{"event":"advance"}]}`}, // the event that the answer has left
	} {
		wantError(t, errors.New(got[i]), parts...)
	}
	if !strings.Contains(string(content), `"stopped":[`) {
		t.Errorf("the program never learns that a replica has stopped:\n%s", content)
	}
}

func connect(t *testing.T, p *Program, options string) (stored.Store, error) {
	t.Helper()
	var values Values
	if problems := p.settings(&values).Read(json.RawMessage(options)); len(problems) > 0 {
		t.Fatal(problems)
	}
	return p.connect(t.Context(), values)
}

// connected returns a store whose requests go to script.
func connected(t *testing.T, script string) *store {
	t.Helper()
	return &store{child: start(t, shell(storeHello, script)).first, patience: storePatience}
}

func TestOptionsArriveWithTheirDefaults(t *testing.T) {
	const declared = `,"options":[{"name":"a","type":"integer","default":1,"min":0,"max":9},{"name":"b","type":"boolean","default":true},` +
		`{"name":"c","type":"duration","default":5,"min":1,"max":9000},{"name":"d","type":"secret"},` +
		`{"name":"e","type":"string","default":"x","choices":["x","y"]}]`
	const script = `case $line in *'"options":{"a":7,"b":true,"c":2000,"d":"s","e":"x"}'*) answer;; *) answer '"error":"no","permanent":true';; esac`
	p := start(t, shell(storeHello+declared, script))
	if _, err := connect(t, p, `{}`); !errors.Is(err, consensus.ErrInvalidArgument) {
		t.Errorf("a permanent error arrives as %v", err)
	}
	if _, err := connect(t, p, `{"a":7,"c":"2s","d":"s"}`); err != nil || len(p.children) != 1 {
		t.Errorf("the second attempt returns %v, and leaves %d processes", err, len(p.children))
	}
	if problems := p.Backend().Validate(json.RawMessage(`{"a":10,"e":"z","f":1}`)); len(problems) != 3 {
		t.Errorf("got the problems %v, want three", problems)
	}
}

func TestWrongAnswerEndsADriver(t *testing.T) {
	for want, fields := range map[string]string{
		`it needs the field "version"`:       `"value":"YQ=="`,
		`/value must be a string in base64`:  `"value":"a!","version":"1"`,
		`the version "" stands for`:          `"value":"YQ==","version":""`,
		`it has no field "keys"`:             `"value":"YQ==","version":"1","keys":[]`,
		`only put has the error "conflict"`:  `"error":"conflict"`,
		`it has no field "permanent"; it pr`: `"error":"x","permanent":true`,
	} {
		s := connected(t, "answer '"+fields+"'")
		_, _, err := s.Get(t.Context(), "k")
		wantError(t, err, want, fields)
		wantError(t, s.Delete(t.Context(), "k"), want)
	}
}

func TestDriverMayAnswerInAnyOrder(t *testing.T) {
	s := connected(t, `read -r second; for l in "$second" "$line"; do n=${l#*:}; n=${n%%,*}; key=${l#*prefix\":}; answer "\"keys\":[${key%%,*}]"; done`)
	var calls sync.WaitGroup
	for _, prefix := range []string{"a", "b"} {
		calls.Go(func() {
			if keys, err := s.List(t.Context(), prefix); err != nil || len(keys) != 1 || keys[0] != prefix {
				t.Errorf("List(%q) returns %q and %v", prefix, keys, err)
			}
		})
	}
	calls.Wait()
}

func TestDriverThatStopsReadingHoldsNoCall(t *testing.T) {
	s := connected(t, `exec sleep 600`)
	for range maxOpen + 1 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		_, err := s.Put(ctx, "k", make([]byte, 4<<10), "")
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
	}
	s.child.mu.Lock()
	defer s.child.mu.Unlock()
	if open := len(s.child.open); open > maxOpen {
		t.Errorf("%d requests are open", open)
	}
}

func TestHungDriverIsKilled(t *testing.T) {
	s := connected(t, `exec sleep 600`)
	s.patience = watchInterval
	wantError(t, s.Delete(t.Context(), "k"), "did not answer request 2 (delete)")
	<-s.child.exited
}

func FuzzAnswer(f *testing.F) {
	f.Add([]byte(`{"n":2,"do":[[{"op":"send","peer":2,"body":{},"from":1}]]}`))
	f.Add([]byte(`{"n":1,` + algorithmHello + `,"options":[{"name":"a","type":"duration","default":1,"min":0,"max":9}]}`))
	f.Add([]byte(`{"version":"1","n":3}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		n, isAnswer := numberOf(line)
		var step stepAnswer
		var stored storeAnswer
		var h hello
		for decoded, err := range map[*uint64]error{&step.N: step.read(line, 2), &stored.N: stored.read("put", line), &h.N: h.read(line)} {
			if err == nil && *decoded != 0 && (!isAnswer || *decoded != n) {
				t.Errorf("%q has the number %d, but is taken for %d", line, *decoded, n)
			}
		}
	})
}
