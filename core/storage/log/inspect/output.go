package inspect

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// Options selects what is printed.
type Options struct {
	// Records prints the records of each batch too.
	Records bool
	// Verify compares the indexes with the batches, and makes every problem part of
	// the error. Without it problems are only printed.
	Verify bool
	// Indexes prints the entries of the indexes too.
	Indexes bool
	// JSON prints one object per line, each with its kind and file.
	JSON bool
}

// dumper prints one directory.
type dumper struct {
	fsys     disk.FS
	dir      string
	w        *bufio.Writer // keeps the first error until Flush
	at       string        // name of the file being printed
	opts     Options
	problems []error
	gaps     bool // offsets may be missing
}

func (d *dumper) problem(format string, args ...any) {
	err := fmt.Errorf(format, args...)
	d.problems = append(d.problems, err)
	if d.opts.JSON {
		d.line("problem", "", "problem", err.Error())
		return
	}
	d.text("PROBLEM: %v\n", err)
}

// finish flushes the output. With Verify it returns the problems as an error.
func (d *dumper) finish() error {
	if err := d.w.Flush(); err != nil {
		return err
	}
	if len(d.problems) > 0 && d.opts.Verify {
		return fmt.Errorf("%d problems: %w", len(d.problems), errors.Join(d.problems...))
	}
	return nil
}

// Line prints one item as pairs of names and values. kind appears only in JSON.
type Line func(kind string, pairs ...any)

// File prints a file that another package decodes. An error from read is reported as a problem with
// the file.
func File(w io.Writer, name string, opts Options, read func(Line) error) error {
	d := &dumper{dir: filepath.Dir(name), w: bufio.NewWriter(w), opts: opts}
	d.file(filepath.Base(name), "")
	if err := read(func(kind string, pairs ...any) { d.line(kind, "", pairs...) }); err != nil {
		d.problem("%w", err)
	}
	return d.finish()
}

// quoted is printed as a Go string in text, and as a string or null in JSON.
type quoted []byte

// text prints unless the output is JSON. Flush returns any error.
func (d *dumper) text(format string, args ...any) {
	if !d.opts.JSON {
		_, _ = fmt.Fprintf(d.w, format, args...)
	}
}

// file starts the output for a file. The small state files get no heading.
func (d *dumper) file(name, header string) {
	d.at = name
	switch name {
	case logfile.MetadataFile, logfile.CheckpointFile, logfile.CleanFile, logfile.EpochsFile:
	default:
		d.text("Dumping %s\n%s", filepath.Join(d.dir, name), header)
	}
}

// line prints names and values, as Kafka's tool does or as a JSON object.
func (d *dumper) line(kind, prefix string, pairs ...any) {
	if d.opts.JSON {
		d.object(kind, pairs)
		return
	}
	d.text("%s", prefix)
	for i := 0; i < len(pairs); i += 2 {
		if i > 0 {
			d.text(" ")
		}
		if q, ok := pairs[i+1].(quoted); ok {
			d.text("%s: %q", pairs[i], []byte(q))
			continue
		}
		d.text("%s: %v", pairs[i], pairs[i+1])
	}
	d.text("\n")
}

// say is like line, but for text output it uses sentence as the format for the values.
func (d *dumper) say(kind, sentence string, pairs ...any) {
	if d.opts.JSON {
		d.object(kind, pairs)
		return
	}
	values := make([]any, 0, len(pairs)/2)
	for i := 1; i < len(pairs); i += 2 {
		values = append(values, pairs[i])
	}
	d.text(sentence+"\n", values...)
}

func (d *dumper) object(kind string, pairs []any) {
	o := map[string]any{"kind": kind, "file": filepath.Join(d.dir, d.at)}
	for i := 0; i < len(pairs); i += 2 {
		name, _ := pairs[i].(string)
		switch v := pairs[i+1].(type) {
		case quoted:
			o[name] = nil
			if v != nil {
				o[name] = string(v)
			}
		case fmt.Stringer:
			o[name] = v.String()
		default:
			o[name] = v
		}
	}
	b, err := json.Marshal(o)
	if err != nil {
		d.problems = append(d.problems, fmt.Errorf("print %s: %w", d.at, err))
		return
	}
	_, _ = d.w.Write(append(b, '\n')) // Flush returns the error
}
