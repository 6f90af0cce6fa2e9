package mirror

import (
	"cmp"
	"io"

	"github.com/quorate/quorate/cmd/internal/output"
)

// page prints paragraphs with a blank line between them, leaves out empty ones, and keeps the first error.
type page struct {
	w       io.Writer
	started bool
	err     error
}

func (p *page) line(format string, args ...any) {
	p.started, p.err = true, cmp.Or(p.err, output.Line(p.w, format, args...))
}

func (p *page) paragraph() *page {
	if p.started {
		p.line("")
	}
	return p
}

func (p *page) list(title string, items []string) {
	if len(items) > 0 {
		p.paragraph().line("%s:", title)
	}
	for _, item := range items {
		p.line("  %s", item)
	}
}

func (p *page) table(rows [][]any, header ...string) {
	if len(rows) > 0 {
		p.paragraph()
		p.started, p.err = true, cmp.Or(p.err, output.Table(p.w, header, rows))
	}
}
