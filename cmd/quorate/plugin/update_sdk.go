package plugin

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/node/outputfile"
)

func newUpdateSDK() *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "update-sdk [DIR]",
		Short: "Replace a project's copy of the SDK with the one in this quorate",
		Long: `Replace a project's copy of the SDK with the one in this quorate. DIR is a project from
"quorate plugin new"; the default is the current directory.

The copy is the folder third_party/quorate in Go, and sdk in Rust. Python needs no SDK, so its
folder manual has only the pages for authors. The file VERSION says where the copy came from.
Nothing outside that folder changes, and files that you have added to it stay. If you have edited
one of its files, the command names it and changes nothing.`,
		Example: `  quorate plugin update-sdk`,
		Args:    cli.Arguments(0, 1),
	}
	cmd.Flags().BoolVar(&force, "force", false, "replace the files of the SDK that you have edited, too")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		dir := "."
		if len(args) > 0 {
			dir = args[0]
		}
		report, err := updateSDK(dir, cli.Version(), force)
		fmt.Fprint(cmd.OutOrStdout(), report)
		return err
	}
	return cmd
}

// updateSDK brings the carried folder of the project in dir up to date, and returns a report for the user.
func updateSDK(dir, version string, force bool) (report string, err error) {
	sdk, err := findCarried(dir)
	if err != nil {
		return "", err
	}
	wanted, err := sdk.files(version)
	if err != nil {
		return "", err
	}
	folder := filepath.Join(dir, sdk.folder)
	root, err := os.OpenRoot(folder)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, root.Close()) }()
	u, err := planUpdate(root, wanted)
	switch {
	case err != nil:
		return "", fmt.Errorf("read %s: %w", folder, err)
	case len(u.edited) > 0 && !force:
		return "", fmt.Errorf("%s has edits that the update would discard, in %s; save them elsewhere, and repeat the command with --force",
			folder, cli.Printable(strings.Join(u.edited, ", ")))
	case len(u.changed) == 0 && len(u.obsolete) == 0:
		return fmt.Sprintf("%s is already from quorate %s.\n", folder, version), nil
	}
	if err := outputfile.Update(root, outputfile.Public, u.changed.entries(), u.obsolete); err != nil {
		return "", fmt.Errorf("update %s: %w", folder, err)
	}
	report = fmt.Sprintf("%s was from %s, and is now from quorate %s.", folder, cli.Printable(u.from), version)
	if len(sdk.afterUpdate) == 0 {
		return report + "\n", nil
	}
	return report + " " + nextSteps(dir, sdk.afterUpdate), nil
}

func findCarried(dir string) (carried, error) {
	var known []carried
	for _, name := range slices.Sorted(maps.Keys(languages)) {
		known = append(known, languages[name].sdk)
	}
	var folders []string
	for _, sdk := range append(known, formerPython) {
		if _, err := os.Stat(filepath.Join(dir, sdk.folder, sumsFile)); !errors.Is(err, fs.ErrNotExist) {
			return sdk, err
		}
		folders = append(folders, sdk.folder)
	}
	return carried{}, cli.Usagef("%s carries no SDK: there is no file %s in %s; name the top directory of a project from \"quorate plugin new\" (one made with --source follows its checkout)",
		dir, sumsFile, strings.Join(folders, " or "))
}

// update is the difference between a carried folder and what it should be.
type update struct {
	from     string // the quorate that wrote the folder
	changed  files
	obsolete []string
	edited   []string // those of the changed and obsolete files that hold the author's work
}

func planUpdate(root *os.Root, wanted files) (update, error) {
	recorded, err := readSums(root)
	if err != nil {
		return update{}, err
	}
	u := update{changed: maps.Clone(wanted)}
	names := slices.AppendSeq(wanted.names(), maps.Keys(recorded))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		content, err := root.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return update{}, err
		}
		if name == versionFile {
			u.from = strings.TrimSpace(string(content))
		}
		want, stays := wanted[name]
		if stays && want == string(content) {
			delete(u.changed, name)
			continue
		}
		if !stays {
			u.obsolete = append(u.obsolete, name)
		}
		if name != sumsFile && sumOf(string(content)) != recorded[name] {
			u.edited = append(u.edited, name)
		}
	}
	u.from = cmp.Or(u.from, "an unknown version")
	return u, nil
}

// readSums returns the recorded checksums by file name.
func readSums(root *os.Root) (map[string]string, error) {
	content, err := root.ReadFile(sumsFile)
	if err != nil {
		return nil, err
	}
	sums := map[string]string{}
	for line := range strings.Lines(string(content)) {
		sum, name, ok := strings.Cut(strings.TrimSpace(line), "  ")
		if !ok || !filepath.IsLocal(name) {
			return nil, fmt.Errorf("%s has the invalid line %q; restore the file, or remove the line", sumsFile, strings.TrimSpace(line))
		}
		sums[name] = sum
	}
	return sums, nil
}
