package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/inspect"
)

func newDump() *cobra.Command {
	var opts inspect.Options
	var format, config string
	cmd := &cobra.Command{
		Use:   "dump DIR...",
		Short: "Print the content of partition directories, commit logs or whole data directories",
		Long: `Print the content of partition directories (batches, indexes, leader epochs, producers,
aborted transactions), commit logs (frames, checkpoint) or whole data directories, which
have all of these and the high watermarks. The command only reads. Files that a running
node is writing may look damaged.

A name that ends in .chunk is an object of tiered storage. It is a local file, or with
--config an object in that node's store.

--verify checks every checksum, the order of offsets, the targets of index entries and the
chain of frames in the commit log. It reads everything, names each problem with its file
and byte, and then exits with an error if it found any.`,
		Example: "  quorate log dump --records data/orders-0\n  quorate log dump data/wal\n  quorate log dump --verify -o json data",
		Args:    cli.Arguments(1, -1),
		PreRunE: func(*cobra.Command, []string) error { return cli.OneOf("output", format, "text", "json") },
		RunE: func(cmd *cobra.Command, named []string) error {
			opts.JSON = format == "json"
			dumps, err := dumpsOf(cmd, config, named)
			if err != nil {
				return err
			}
			var problems []error
			for _, d := range dumps {
				if len(dumps) > 1 && !opts.JSON {
					fmt.Fprintf(cmd.OutOrStdout(), "=== %s\n", d.dir)
				}
				if err := d.print(cmd.OutOrStdout(), opts); err != nil {
					problems = append(problems, fmt.Errorf("dump %s: %s", d.dir, clienterror.OneLine(err)))
				}
			}
			if len(problems) > 0 {
				return errors.New(clienterror.OneLine(errors.Join(problems...)))
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&opts.Records, "records", false, "also print the records of each batch")
	cmd.Flags().BoolVar(&opts.Indexes, "indexes", false, "also print the entries of the indexes")
	cmd.Flags().BoolVar(&opts.Verify, "verify", false, "check checksums, indexes and continuity")
	cmd.Flags().StringVarP(&config, "config", "c", "", "read objects from the store that this config `file` names")
	cmd.Flags().StringVarP(&format, "output", "o", "text", "`format`: text or json, one object per line")
	return cmd
}

// dump is a directory and how to print it.
type dump struct {
	dir   string
	print func(w io.Writer, opts inspect.Options) error
}

var (
	// segmentName matches a partition's segment files, which are named after an offset.
	segmentName = regexp.MustCompile(`^[0-9]{20}\.log$`)
	// commitLogName matches a commit log's files.
	commitLogName = regexp.MustCompile(`^[0-9]{4,}\.ring$`)
)

// dumpsOf finds the files to dump in the given directories, or the objects in the store of a config file.
func dumpsOf(cmd *cobra.Command, config string, named []string) (dumps []dump, err error) {
	if config != "" {
		return storedChunks(cmd, config, named)
	}
	for _, dir := range named {
		if filepath.Ext(dir) == ".chunk" {
			dumps = append(dumps, chunkFile(dir))
			continue
		}
		if d, ok, err := dumpOf(dir); err != nil {
			return nil, fmt.Errorf("%s: %s; name a partition's directory, such as <data_dir>/orders-0, or <data_dir>/wal, or <data_dir>", dir, clienterror.Reason(err))
		} else if ok {
			dumps = append(dumps, d)
			continue
		}
		within, err := dumpsWithin(dir)
		if err != nil {
			return nil, err
		}
		if len(within) == 0 {
			return nil, fmt.Errorf("%s and its subdirectories contain no segments (*.log): name a partition's directory, such as <data_dir>/orders-0, or <data_dir>/wal, or <data_dir>", dir)
		}
		dumps = append(dumps, within...)
	}
	return dumps, nil
}

// dumpOf determines whether dir holds a partition or a commit log.
func dumpOf(dir string) (d dump, ok bool, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return d, false, err
	}
	has := func(name *regexp.Regexp) bool {
		return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return name.MatchString(e.Name()) })
	}
	switch {
	case has(segmentName):
		return dump{dir, func(w io.Writer, opts inspect.Options) error { return inspect.Partition(disk.OS{}, w, dir, opts) }}, true, nil
	case has(commitLogName):
		return dump{dir, func(w io.Writer, opts inspect.Options) error { return inspect.CommitLog(disk.OS{}, w, dir, opts) }}, true, nil
	}
	return d, false, nil
}

// dumpsWithin returns all dumps in a data directory, including its checkpoint.
func dumpsWithin(dir string) (dumps []dump, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		d, ok, err := dumpOf(filepath.Join(dir, e.Name()))
		if errors.Is(err, fs.ErrPermission) && (e.Name() == "lost+found" || e.Name() == ".snapshot") {
			continue // the file system's own
		}
		if err != nil {
			return nil, err
		}
		if ok {
			dumps = append(dumps, d)
		}
	}
	if len(dumps) > 0 {
		dumps = append(dumps, dump{dir, func(w io.Writer, opts inspect.Options) error { return partitiondirs.DumpHighWatermarks(w, dir, opts) }})
	}
	return dumps, nil
}
