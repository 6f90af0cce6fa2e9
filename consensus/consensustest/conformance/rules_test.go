package conformance

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A case may report a rule that it does not list, so the sources are searched too.
func TestEveryRuleIsStated(t *testing.T) {
	var rules []string
	for _, c := range append(Cases(), topicCases...) {
		rules = append(rules, c.Rules...)
	}
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	named := regexp.MustCompile(`"([A-Z]\d)"|(?:breaks|giveUp|eventually)\("([A-Z_]+)"`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range named.FindAllStringSubmatch(string(source), -1) {
			rules = append(rules, m[1]+m[2])
		}
	}
	for _, rule := range rules {
		if !strings.HasSuffix(statements[rule], ".") {
			t.Errorf("%s has no sentence", rule)
		}
	}
}
