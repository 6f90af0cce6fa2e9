package consensus

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// The package comment must name every rule of the contract, and no other.
func TestEveryRuleIsListed(t *testing.T) {
	contract, err := os.ReadFile("../docs/plugins/contract.md")
	if err != nil {
		t.Fatal(err)
	}
	list, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	rules := regexp.MustCompile(`(?m)^- \*\*([A-Z0-9_]+)\*\*`).FindAllStringSubmatch(string(contract), -1)
	if len(rules) < 40 {
		t.Fatalf("only %d rules were found in the contract", len(rules))
	}
	for _, rule := range rules {
		if !regexp.MustCompile(`\b` + rule[1] + `\b`).Match(list) {
			t.Errorf("doc.go does not list %s", rule[1])
		}
	}
	for _, rule := range regexp.MustCompile(`(?m)^//\t([A-Z]\d+) `).FindAllSubmatch(list, -1) {
		if !strings.Contains(string(contract), "- **"+string(rule[1])+"**") {
			t.Errorf("doc.go lists %s, which is not in the contract", rule[1])
		}
	}
}
