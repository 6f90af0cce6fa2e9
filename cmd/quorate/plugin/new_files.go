package plugin

import (
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/node/outputfile"
)

// files holds the contents of files by slash-separated path.
type files map[string]string

// readTree returns the files below a folder, named relative to it.
func readTree(source fs.FS, folder string) (files, error) {
	found := files{}
	err := fs.WalkDir(source, folder, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := fs.ReadFile(source, name)
		found[strings.TrimPrefix(name, folder+"/")] = string(content)
		return err
	})
	return found, err
}

func (f files) names() []string { return slices.Sorted(maps.Keys(f)) }

// entries puts the checksums last, so that an interrupted update can be repeated.
func (f files) entries() []outputfile.Entry {
	var sources, last []outputfile.Entry
	for _, name := range f.names() {
		e := outputfile.Entry{Name: name, Content: []byte(f[name]), Executable: strings.HasPrefix(f[name], "#!/")}
		if name == sumsFile {
			last = append(last, e)
		} else {
			sources = append(sources, e)
		}
	}
	return append(sources, last...)
}
