package inspect

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/core/wal/disk"
)

// DumpOptions says what DumpDir prints.
type Options struct {
	// Records prints the records of each batch too.
	Records bool
	// Verify compares the indexes with the batches, and makes every problem part of
	// the error. Without it problems are only printed.
	Verify bool
	// Indexes prints the entries of the indexes too.
	Indexes bool
	// JSON prints an object on a line of its own for everything there is, with its kind
	// and the file it is in.
	JSON bool
}

// dumper prints one directory.
type dumper struct {
	fsys     disk.FS
	dir      string
	w        *bufio.Writer // keeps the first error until Flush
	at       string        // name of the file that lines are of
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

// finish gives the problems, if they are asked for.
func (d *dumper) finish() error {
	if err := d.w.Flush(); err != nil {
		return err
	}
	if len(d.problems) > 0 && d.opts.Verify {
		return fmt.Errorf("%d problems: %w", len(d.problems), errors.Join(d.problems...))
	}
	return nil
}

// DumpLine prints names and values that belong to one thing in a file, whose kind JSON tells.
type Line func(kind string, pairs ...any)

// DumpFile prints a file that another package knows how to read, as DumpDir prints those of a
// log. An error of read is a problem of the file.
func File(w io.Writer, name string, opts Options, read func(Line) error) error {
	d := &dumper{dir: filepath.Dir(name), w: bufio.NewWriter(w), opts: opts}
	d.file(filepath.Base(name), "")
	if err := read(func(kind string, pairs ...any) { d.line(kind, "", pairs...) }); err != nil {
		d.problem("%w", err)
	}
	return d.finish()
}

// quoted is bytes that a person may want to read: a Go string in text, a string or
// null in JSON.
type quoted []byte

// text prints to the text form; Flush returns the error.
func (d *dumper) text(format string, args ...any) {
	if !d.opts.JSON {
		_, _ = fmt.Fprintf(d.w, format, args...)
	}
}

// file begins a file: what follows is of it. Text names the files of records only.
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

// say is line with a sentence for people, which has the values in their order.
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
