package produce

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/parse"
)

// maxLine bounds a line of `produce`'s input. No topic stores a larger batch.
const maxLine = 100 << 20

// source calls f with each value until the input ends or ctx is cancelled, which is not an error.
type source func(ctx context.Context, f func(value string)) error

// valuesOf yields the values as they are, line feeds included.
func valuesOf(values []string) source {
	return func(ctx context.Context, f func(string)) error {
		for _, v := range values {
			if ctx.Err() != nil {
				return nil //nolint:nilerr // an interruption is not an input error
			}
			f(v)
		}
		return nil
	}
}

// linesOf yields the lines of r. They are read in a separate goroutine, since a read from a
// terminal does not end when ctx does; the goroutine then runs until the process exits.
func linesOf(r io.Reader, limit int) source {
	return func(ctx context.Context, f func(string)) error {
		lines, end := make(chan string), make(chan error, 1)
		go func() { end <- scan(ctx, r, limit, lines) }()
		for {
			select {
			case <-ctx.Done():
				return nil
			case line := <-lines:
				f(line)
			case err := <-end:
				return err
			}
		}
	}
}

// scan sends the lines of r until EOF or until ctx is done.
func scan(ctx context.Context, r io.Reader, limit int, lines chan<- string) error {
	reader := bufio.NewReaderSize(r, 64<<10)
	first, err := reader.Peek(1)
	if errors.Is(err, io.EOF) {
		return nil
	} else if err != nil {
		return err
	}
	// The decoder waits for three bytes, so it would hold back a short line that is typed. It changes no input that begins with ASCII.
	if first[0] >= utf8.RuneSelf {
		reader = bufio.NewReaderSize(parse.TextReader(reader), reader.Size())
	}
	for number := 1; ; number++ {
		line, err := readLine(reader, limit)
		last := errors.Is(err, io.EOF)
		switch {
		case errors.Is(err, bufio.ErrTooLong):
			return fmt.Errorf("line %d of the input is longer than %d MiB, the limit of this command", number, limit>>20)
		case err != nil && !last:
			return err
		case line == "":
			return nil
		}
		line = strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r")
		select {
		case lines <- line:
		case <-ctx.Done():
			return nil
		}
		if last {
			return nil
		}
	}
}

// readLine returns a line with its line feed. bufio.Scanner would search a long line from its start after every read.
func readLine(r *bufio.Reader, limit int) (string, error) {
	var line strings.Builder
	for {
		part, err := r.ReadSlice('\n')
		if line.Len()+len(part) > limit {
			return "", bufio.ErrTooLong
		}
		line.Write(part)
		if !errors.Is(err, bufio.ErrBufferFull) {
			return line.String(), err
		}
	}
}

// recordParser builds records from arguments or lines.
type recordParser struct {
	key, delimiter string
	partition      int32
	undelimited    int64 // the records that lacked the delimiter
}

func (p *recordParser) record(line string) *kgo.Record {
	r := &kgo.Record{Partition: p.partition}
	if p.key != "" {
		r.Key = []byte(p.key)
	}
	if p.delimiter != "" {
		if key, value, ok := strings.Cut(line, p.delimiter); ok {
			r.Key, line = []byte(key), value
		} else {
			p.undelimited++
		}
	}
	r.Value = []byte(line)
	return r
}

// escapes matches the escape sequences of consume's format.
var escapes = regexp.MustCompile(`\\([tnr\\]|x[0-9a-fA-F]{2})`)

// unescape replaces escape sequences. Any other backslash stands for itself.
func unescape(text string) string {
	return escapes.ReplaceAllStringFunc(text, func(escape string) string {
		char, _ := strconv.Unquote(`"` + escape + `"`) // Go has all of these escapes
		return char
	})
}
