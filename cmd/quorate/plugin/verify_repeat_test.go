package plugin

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus/consensustest/conformance"
	"github.com/quorate/quorate/test/must"
)

func TestAShellReadsTheCommandThatRepeatsACase(t *testing.T) {
	v := verification{options: conformance.Options{Level: 3, Quick: true, Seed: 7}}
	v.flags.Given.Backend, v.flags.Given.Args = "./Ann's raft", []string{"", "*"}
	command := v.repeat([]string{"--options", `{"a": "$HOME"}`}, conformance.Case{Number: 9, Name: "elections"})
	out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf '%s|' "+command).Output()
	must.NoError(t, err)
	want := []string{
		"quorate", "plugin", "verify", "./Ann's raft", "--level", "3", "--quick", "--seed", "7", "--only", "09 elections",
		"--options", `{"a": "$HOME"}`, "--", "", "*", "",
	}
	if string(out) != strings.Join(want, "|") {
		t.Errorf("a shell reads %s as %s", command, out)
	}
}

func TestRepeatTakesSecretOptionsFromTheShell(t *testing.T) {
	var v verification
	command := v.repeat([]string{"--options", `{"url":"(hidden)"}`}, conformance.Case{Number: 9, Name: "elections"})
	for options, want := range map[string]string{
		`{"url": "a b"}`: `|--options|{"url": "a b"}|`,
		"":               "OPTIONS: set it to the --options",
	} {
		t.Setenv("OPTIONS", options)
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf '%s|' "+command).CombinedOutput()
		if !strings.Contains(string(out), want) || (err != nil) != (options == "") {
			t.Errorf("with OPTIONS=%s, a shell reads %s as %s (%v), want %s", options, command, out, err, want)
		}
	}
}
