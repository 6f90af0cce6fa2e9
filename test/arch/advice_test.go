package arch

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

var (
	// advice matches a string literal that tells an operator to take a step that can cost records.
	advice   = regexp.MustCompile(`"[^"\n]*(\bmov(e|ing) [^";:\n]+ (aside|away|out of|elsewhere)\b|elect --unclean|once with --)`)
	ownPages = regexp.MustCompile(`tier|remotelog|mirror|objectstore`)
	testName = regexp.MustCompile(`(?m)^func (Test\w+)\(`)
)

func TestAdviceIsListed(t *testing.T) {
	const index = "test/advice.txt"
	root := os.DirFS("../..")
	unlisted, tests := map[string]bool{}, map[string]bool{}
	for _, top := range []string{"cmd", "core", "test"} {
		must.NoError(t, fs.WalkDir(root, top, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") {
				return err
			}
			text, err := fs.ReadFile(root, name)
			if strings.HasSuffix(name, "_test.go") {
				for _, found := range testName.FindAllSubmatch(text, -1) {
					tests[string(found[1])] = true
				}
			} else if top != "test" && !ownPages.MatchString(name) && advice.Match(text) {
				unlisted[name] = true
			}
			return err
		}))
	}
	list, err := fs.ReadFile(root, index)
	must.NoError(t, err)
	for line := range strings.Lines(string(list)) {
		if line == "\n" || line[0] == '#' {
			continue
		}
		columns := strings.Split(line, " | ")
		if len(columns) != 4 {
			t.Fatalf("%s: want files, step, cost and tests in %q", index, line)
		}
		for name := range strings.FieldsSeq(columns[0]) {
			_, err := fs.Stat(root, name)
			must.NoError(t, err)
			delete(unlisted, name)
		}
		for name := range strings.FieldsSeq(columns[3]) {
			if !tests[name] {
				t.Errorf("%s names %s, which does not exist", index, name)
			}
		}
	}
	for name := range unlisted {
		t.Errorf("%s gives advice that can cost records: add it to %s, with a test that follows it", name, index)
	}
}
