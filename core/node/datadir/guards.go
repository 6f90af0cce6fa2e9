package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// These files name the kinds of security that the node last served with. Release 06776868 refuses to start if guardsFile has
// a word that it does not know, so the later ones are in restrictionsFile.
const (
	guardsFile       = "secured-with"
	restrictionsFile = "restricted-by"
)

func fileOfGuard(guard string) string {
	if guard == "tls" || guard == "auth" {
		return guardsFile
	}
	return restrictionsFile
}

// Guards returns what SetGuards has recorded, if anything.
func (d *Dir) Guards() (all []string, _ error) {
	for _, file := range []string{guardsFile, restrictionsFile} {
		words, err := d.wordsIn(file)
		if err != nil {
			return nil, err
		}
		all = append(all, words...)
	}
	return all, nil
}

func (d *Dir) wordsIn(file string) ([]string, error) {
	text, err := os.ReadFile(filepath.Join(d.Path, file))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return strings.Fields(string(text)), err
}

// SetGuards durably records the kinds of security that are on, each as one word.
func (d *Dir) SetGuards(guards []string) error {
	for _, file := range []string{guardsFile, restrictionsFile} {
		words := slices.DeleteFunc(slices.Clone(guards), func(g string) bool { return fileOfGuard(g) != file })
		if had, err := d.wordsIn(file); err == nil && slices.Equal(had, words) {
			continue
		}
		if err := durablefs.WriteFile(filepath.Join(d.Path, file), []byte(strings.Join(words, " ")+"\n")); err != nil {
			return err
		}
	}
	return nil
}
