package cli

import (
	"cmp"
	"io"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/core/node/outputfile"
	"github.com/quorate/quorate/core/parse"
)

// The placeholders by which a command's help marks a flag or an argument as a path.
var (
	pathFlags     = []string{"file", "directory", "path", "backup"}
	pathArguments = []string{"FILE", "DIR", "PATH", "PATH|NAME", "BACKEND", "RESULT", "OLD", "NEW", "A", "B"}
)

const remoteAnnotation = "remote"

// RemotePaths marks flags whose paths are on another machine. The command sees them as typed.
func RemotePaths(cmd *cobra.Command, flags ...string) {
	for _, name := range flags {
		Must(cmd.Flags().SetAnnotation(name, remoteAnnotation, nil))
	}
}

// readPaths makes a command see its paths as parse.Path reads them, including defaults from the environment. It extends
// the check of the arguments, which cobra runs before every other hook.
func readPaths(cmd *cobra.Command) {
	check := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) (err error) {
		if check != nil {
			err = check(cmd, args)
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if failed := readPathFlag(f); failed != nil {
				err = cmp.Or(err, Usagef("--%s: %w", f.Name, failed))
			}
		})
		return cmp.Or(err, readPathArguments(strings.Fields(cmd.Use)[1:], args))
	}
}

func readPathFlag(f *pflag.Flag) (err error) {
	placeholder, _ := pflag.UnquoteUsage(f)
	if _, remote := f.Annotations[remoteAnnotation]; remote || !slices.Contains(pathFlags, placeholder) {
		return nil
	}
	switch v := f.Value.(type) {
	case typedList:
		paths := v.GetSlice()
		for i := range paths {
			if paths[i], err = parse.Path(paths[i]); err != nil {
				return err
			}
		}
		return v.Replace(paths)
	case *typedValue:
		path, err := parse.Path(v.String())
		if err != nil {
			return err
		}
		return v.Value.Set(path)
	}
	return nil
}

// readPathArguments changes args in place. The last placeholder stands for all further arguments.
func readPathArguments(placeholders, args []string) (err error) {
	for i := range args {
		if len(placeholders) > 0 && slices.Contains(pathArguments, strings.Trim(placeholders[min(i, len(placeholders)-1)], "[].")) {
			if args[i], err = parse.Path(args[i]); err != nil {
				return Usagef("%w", err)
			}
		}
	}
	return nil
}

// OutputFile checks the file that a command will write. It also returns where the command prints its other output: to
// standard error if the file is standard output.
func OutputFile(cmd *cobra.Command, path string, access outputfile.Access) (*outputfile.File, io.Writer, error) {
	stdout := cmd.OutOrStdout()
	file, err := outputfile.Prepare(path, access, stdout)
	if remotePath.MatchString(path) {
		Warnf(cmd, "%s is taken as a file on this machine; to send the output elsewhere, write it to - and use a pipe", path)
	}
	if err != nil || !file.IsStdout() {
		return file, stdout, err
	}
	if f, ok := stdout.(*os.File); ok && access == outputfile.Secret && isatty.IsTerminal(f.Fd()) {
		return nil, nil, Usagef("the output is secret and not text, so it is not written to a terminal: redirect it, or name a file")
	}
	if access == outputfile.Secret && isShared(stdout, cmd.ErrOrStderr()) {
		return nil, nil, Usagef("standard error goes to the same place as the output, so messages would damage it: remove 2>&1, or name a file")
	}
	if access == outputfile.Secret {
		if err := closeToOthers(stdout); err != nil {
			Warnf(cmd, "other users may read the file that standard output goes to: %v", err)
		}
	}
	return file, cmd.ErrOrStderr(), nil
}

// closeToOthers takes away other users' access to the file behind a stream, which the shell has created with its umask.
func closeToOthers(w io.Writer) error {
	f, info := fileOf(w)
	if info == nil || !info.Mode().IsRegular() || info.Mode()&0o007 == 0 {
		return nil
	}
	return f.Chmod(info.Mode() &^ 0o007)
}

// fileOf returns the file or pipe that a stream leads to. The results are nil for a device, and for a stream in memory.
func fileOf(w io.Writer) (*os.File, fs.FileInfo) {
	if checked, ok := w.(*checkedOutput); ok {
		w = checked.w
	}
	if f, ok := w.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode()&fs.ModeCharDevice == 0 {
			return f, info
		}
	}
	return nil, nil
}

// remotePath matches a URL, and the forms in which scp names a file on another machine.
var remotePath = regexp.MustCompile(`^(\w[\w.-]*:/|[\w.-]+@[\w.-]+:)`)

// isShared reports whether two streams lead to one file or pipe. A device such as /dev/null keeps nothing to damage.
func isShared(a, b io.Writer) bool {
	_, one := fileOf(a)
	_, other := fileOf(b)
	return one != nil && other != nil && os.SameFile(one, other)
}
