package main

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus"
)

// The operations page lists the exit codes of `quorate serve`, and the unit does not restart a node after those that a
// restart cannot fix.
func TestExitCodesAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../docs/operations/service.md")
	if err != nil {
		t.Fatal(err)
	}
	var got []int
	for _, m := range regexp.MustCompile(`(?m)^\| (\d+) \|`).FindAllStringSubmatch(string(page), -1) {
		code, err := strconv.Atoi(m[1])
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, code)
	}
	want := []int{consensus.ExitOK, cli.ExitFailure, cli.ExitUsage, consensus.ExitBug, consensus.ExitStorage, consensus.ExitLocked, consensus.ExitConfig}
	if !slices.Equal(got, want) {
		t.Errorf("the page lists exit codes %v, want %v", got, want)
	}
	text := strings.Join(strings.Fields(string(page)), " ")
	for code, when := range map[int]string{cli.ExitInterrupted: "they were interrupted", cli.ExitBrokenPipe: "their output pipe was closed"} {
		if want := strconv.Itoa(code) + " if " + when; !strings.Contains(text, want) {
			t.Errorf("the page does not say %q", want)
		}
	}
	unit, err := os.ReadFile("../../configs/package/quorate.service")
	if err != nil {
		t.Fatal(err)
	}
	if line := "\nRestartPreventExitStatus=" + strconv.Itoa(cli.ExitUsage) + " " + strconv.Itoa(consensus.ExitConfig) + "\n"; !strings.Contains(string(unit), line) {
		t.Errorf("the unit has no line %q", line)
	}
}
