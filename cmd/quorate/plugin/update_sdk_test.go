package plugin

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/test/must"
)

// oldProject writes a project as a quorate v1 would have, with a file of the author's inside the SDK. Compared with this
// SDK, that one has a changed file and a further one, and lacks all others.
func oldProject(t *testing.T, sdk carried, changed string) (dir string) {
	t.Helper()
	sdk.sources = func() (files, error) { return files{changed: "old", "former/file": "old"}, nil }
	old, err := sdk.files("v1")
	must.NoError(t, err)
	p := project{dir: t.TempDir(), files: files{"own": "mine", sdk.folder + "/notes": "mine"}}
	for name, content := range old {
		p.files[sdk.folder+"/"+name] = content
	}
	must.NoError(t, p.write())
	return p.dir
}

func contentOf(t *testing.T, dir string) files {
	t.Helper()
	content, err := readTree(os.DirFS(dir), ".")
	must.NoError(t, err)
	return content
}

func TestUpdateSDK(t *testing.T) {
	for changed, sdk := range map[string]carried{
		"consensus/doc.go": languages["go"].sdk, "src/lib.rs": languages["rust"].sdk, "docs/plugins/lines.md": languages["python"].sdk,
		"consensus.proto": formerPython,
	} {
		t.Run(sdk.folder, func(t *testing.T) {
			dir := oldProject(t, sdk, changed)
			report, err := updateSDK(dir, "v2", false)
			if err != nil || !strings.Contains(report, "was from quorate v1, and is now from quorate v2") {
				t.Fatalf("got %q, %v", report, err)
			}
			if hasBuild := sdk.folder != pythonFolder; strings.Contains(report, "Next:") != hasBuild {
				t.Errorf("the project has a build: %v, but the report is %q", hasBuild, report)
			}
			current, err := sdk.files("v2")
			must.NoError(t, err)
			want := files{"own": "mine", sdk.folder + "/notes": "mine"}
			for name, content := range current {
				want[sdk.folder+"/"+name] = content
			}
			if diff := cmp.Diff(want, contentOf(t, dir)); diff != "" {
				t.Errorf("the project differs (-want +got):\n%s", diff)
			}
			if _, err := os.Stat(filepath.Join(dir, sdk.folder, "former")); err == nil {
				t.Error("the folder of a former package is left")
			}
			if report, err := updateSDK(dir, "v2", false); err != nil || !strings.Contains(report, "already") {
				t.Errorf("a second time: got %q, %v", report, err)
			}
		})
	}
}

func TestUpdateSDKKeepsEdits(t *testing.T) {
	for _, tt := range []struct {
		name, file, content, want string
		forcible                  bool
	}{
		{"an edited file", "src/lib.rs", "mine", "discard, in src/lib.rs;", true},
		{"an edited file that is obsolete", "former/file", "mine", "discard, in former/file;", true},
		{"an added file with the name of a new one", "build.rs", "mine", "discard, in build.rs;", true},
		{"a record that names a file outside", sumsFile, sumOf("mine") + "  ../own\n", "invalid line", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := oldProject(t, languages["rust"].sdk, "src/lib.rs")
			must.NoError(t, os.WriteFile(filepath.Join(dir, "sdk", tt.file), []byte(tt.content), 0o644))
			before := contentOf(t, dir)
			if _, err := updateSDK(dir, "v2", false); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want an error with %q", err, tt.want)
			}
			if diff := cmp.Diff(before, contentOf(t, dir)); diff != "" {
				t.Errorf("a refused update changed the project:\n%s", diff)
			}
			_, err := updateSDK(dir, "v2", true)
			after := contentOf(t, dir)
			if replaced := after["sdk/"+tt.file] != tt.content; (err == nil) != tt.forcible || replaced != tt.forcible || after["own"] != "mine" {
				t.Errorf("with force: got %v, replaced: %v, and the author's file holds %q", err, replaced, after["own"])
			}
		})
	}
}

func TestUpdateSDKNeedsAProject(t *testing.T) {
	if _, err := updateSDK(t.TempDir(), "v2", true); err == nil || !strings.Contains(err.Error(), "carries no SDK") {
		t.Errorf("got %v, want a refusal", err)
	}
}
