package reassignment

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/charmbracelet/x/term"
)

// The intervals between two progress lines.
const (
	terminalInterval = 250 * time.Millisecond
	pipeInterval     = 2 * time.Second
)

// eraseLine returns to the start of a terminal's line and empties it.
const eraseLine = "\r\x1b[K"

// progress rewrites one line on a terminal. Elsewhere it adds a line for each change.
type progress struct {
	w       io.Writer
	columns func() int // the terminal's width, or 0 if it is unknown; nil if w is no terminal
	next    time.Time
	line    string // the last one shown
}

func newProgress(w io.Writer) *progress {
	p := &progress{w: w}
	if f, ok := w.(*os.File); ok && term.IsTerminal(f.Fd()) {
		p.columns = func() int {
			columns, _, _ := term.GetSize(f.Fd()) // 0 on failure
			return columns
		}
	}
	return p
}

// show calls describe if a line is due.
func (p *progress) show(now time.Time, describe func() string) {
	if now.Before(p.next) {
		return
	}
	line := describe()
	if p.columns == nil {
		if line != p.line {
			fmt.Fprintln(p.w, line)
		}
		p.line, p.next = line, now.Add(pipeInterval)
		return
	}
	if columns := p.columns(); columns > 0 && len(line) >= columns { // a wrapped line could not be erased
		line = line[:columns-1]
	}
	fmt.Fprint(p.w, eraseLine, line)
	p.line, p.next = line, now.Add(terminalInterval)
}

// clear makes room on a terminal for other output.
func (p *progress) clear() {
	if p.columns != nil && p.line != "" {
		fmt.Fprint(p.w, eraseLine)
		p.line = ""
	}
}
