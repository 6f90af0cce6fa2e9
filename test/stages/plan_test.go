package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/quorate/quorate/test/must"
)

const tagged = "//go:build integration\n\npackage p\n"

func planOf(files map[string]string) ([]job, error) {
	tree := fstest.MapFS{}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	tests, err := readTests(tree)
	if err != nil {
		return nil, err
	}
	return plan(tests, []stage{{name: unit, tier: quick, command: "tests"}, {name: "race", tier: gate, command: "tests"}, {name: "shared", together: everyday}})
}

func names(jobs []job) (out []string) {
	for _, j := range jobs {
		out = append(out, j.name())
	}
	return out
}

func same(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestDeclarationsBecomeJobs(t *testing.T) {
	jobs, err := planOf(map[string]string{
		"core/a_test.go":          "package p\nfunc TestPlain()\n//test:omit race\nfunc TestSequential()\n//test:long -race\nfunc TestSlow()",
		"test/new/a_test.go":      tagged + "func TestMain()\nfunc TestSilent()\n//test:quick /a -tags=x\n//test:long -n=7 -m=2\nfunc TestTwice()",
		"test/shared/a_test.go":   tagged + "func TestOne()\nfunc TestTwo()",
		"test/testdata/a_test.go": "not Go",
		"other/go.mod":            "",
		"other/a_test.go":         "not Go",
	})
	must.NoError(t, err)
	same(t, names(jobs), "unit:quick", "race:gate", "unit:long core TestSlow -race", "new:gate TestSilent",
		"new:quick TestTwice /a -tags=x", "new:long TestTwice -n=7 -m=2", "shared:gate")
	same(t, []string{jobs[0].skip, jobs[1].skip}, "^(TestSlow)$", "^(TestSequential|TestSlow)$")
	same(t, slices.Concat(jobs[2].flags()), "-race", "-tags=integration", "-test.run=^(TestSlow)$")
	same(t, slices.Concat(jobs[4].flags()), "-tags=integration,x", "-test.run=^(TestTwice)$/a")
	same(t, slices.Concat(jobs[6].flags()), "-tags=integration")

	chosen, err := choose(jobs, []string{"quick", "shared", "new:long"}, regexp.MustCompile("^[^u]"))
	must.NoError(t, err)
	same(t, names(chosen), names(jobs[4:])...)
	if _, err := choose(jobs, []string{"quick", "typo"}, regexp.MustCompile("")); err == nil {
		t.Error("an unknown stage was accepted")
	}
}

func TestATestDeclaresItsLoad(t *testing.T) {
	for word, want := range map[string]load{"gate": light, "heavy": heavy, "wide": wide, "alone": alone} {
		jobs, err := planOf(map[string]string{"test/new/a_test.go": tagged + "//test:" + word + "\nfunc TestA()"})
		must.NoError(t, err)
		if got := jobs[len(jobs)-1].load; got != want {
			t.Errorf("//test:%s: got the load %d, want %d", word, got, want)
		}
	}
}

func TestMistakenDeclarationsAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"//test:lng\nfunc TestA()":         "is not a tier",
		"//test:omit rac\nfunc TestA()":    "is not a tier",
		"//test:long\n\nfunc TestA()":      "directly above",
		"//test:long\nfunc TestNamesake()": "rename one",
	} {
		_, err := planOf(map[string]string{"a/a_test.go": "package p\n" + text, "b/b_test.go": "package p\nfunc TestNamesake()"})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestACommandReplacesTheJobThatItIncludes(t *testing.T) {
	all, err := plan(nil, stages)
	must.NoError(t, err)
	for words, want := range map[string]string{"quick": "unit:quick", "quick gate": "unit:gate"} {
		jobs, err := choose(all, strings.Fields(words), regexp.MustCompile("^unit"))
		must.NoError(t, err)
		same(t, names(jobs), want)
	}
}
