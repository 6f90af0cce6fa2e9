// Package records is the console's pages for the records of a topic: browse, search, live tail, produce, send again
// and download.
//
// Package core/adminclient/records does the reading. The contents of a record reach the browser only as HTML that was escaped
// here, or as an attachment; no script parses them, so 64-bit numbers stay exact.
package records

import (
	"embed"
	"errors"
	"html/template"
	"net/http"
	"time"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/adminclient/schemas"
	"github.com/quorate/quorate/core/ops/console/frame"
)

//go:embed templates static
var files embed.FS

// The limits of a read. docs/console.md lists them.
const (
	pageRecords    = 50
	pagePartitions = 100 // a page reads from each, and its links have an offset for each
	pageBytes      = 256 << 20
	pageTime       = 8 * time.Second

	searchMatches = 100
	searchBytes   = 1 << 30
	searchTime    = time.Minute

	exportBytes = 256 << 20
	exportTime  = 10 * time.Minute
	// exportSilence is how long a download may send nothing, which a proxy would take for a failure.
	exportSilence = 5 * time.Second

	tailInterval = 500 * time.Millisecond
	tailRecords  = 50 // in each interval
	tailBytes    = 1 << 30
	tailTime     = time.Hour // the frame ends a stream earlier
	// tailCursorBytes keeps the address that resumes a tail within the listener's limit for headers.
	tailCursorBytes = 6 << 10
)

// section is what the requests of a node share.
type section struct {
	registry *schemas.Registry // may be nil
	// Tails mostly wait, so they would only slow down the scans if they shared a pace.
	scans, tails records.Pace
}

// Section returns the pages. registry may be nil.
func Section(registry *schemas.Registry) frame.Section {
	s := &section{registry: registry}
	const topic = "/topics/{topic}"
	return frame.Section{
		Name: "records", Files: files,
		Funcs: template.FuncMap{"inline": inline, "millis": fromMillis, "tone": tone, "reason": reason, "formats": formatChoices},
		Routes: []frame.Route{
			{Kind: frame.View, Path: topic + "/records", Handle: s.browse},
			{Kind: frame.View, Path: topic + "/records/{partition}/{offset}", Handle: s.showRecord},
			{Kind: frame.View, Path: topic + "/records/{partition}/{offset}/preview", Handle: s.previewRecord},
			{Kind: frame.View, Path: topic + "/records/{partition}/{offset}/copy", Handle: s.editCopy},
			{Kind: frame.View, Path: topic + "/records/{partition}/{offset}/resend", Handle: s.resend},
			{Kind: frame.Change, Path: topic + "/records/{partition}/{offset}/resend", Handle: s.resend},
			{Kind: frame.Stream, Path: topic + "/records/{partition}/{offset}/{part}", Handle: s.downloadRecord},
			{Kind: frame.View, Path: topic + "/records/download", Handle: s.showExport},
			{Kind: frame.Stream, Path: topic + "/records.jsonl", Handle: s.export},
			{Kind: frame.View, Path: topic + "/search", Handle: s.showSearch},
			{Kind: frame.Stream, Path: topic + "/search/events", Handle: s.search},
			{Kind: frame.View, Path: topic + "/tail", Handle: s.showTail},
			{Kind: frame.Stream, Path: topic + "/tail/events", Handle: s.tail},
			{Kind: frame.View, Path: topic + "/produce", Handle: showProduce},
			{Kind: frame.Change, Path: topic + "/produce", Handle: produce},
		},
	}
}

// page returns a tab of the request's topic.
func page(r *frame.Request, template string, data any, problem error) frame.Page {
	p := frame.TopicPage(r.Name("topic"))
	p.Template, p.Data, p.Problem = template, data, problem
	p.Styles, p.Scripts = []string{"records.css"}, []string{"forms.js", "follow.js", "open.js"}
	return p
}

// withStatus gives the errors of a read their status.
func withStatus(err error) error {
	if _, limited := errors.AsType[*records.LimitError](err); limited {
		return frame.Errorf(http.StatusServiceUnavailable, "reading has stopped: %w; try again", err)
	} else if errors.Is(err, records.ErrAbsent) {
		return frame.Errorf(http.StatusNotFound, "%w", err)
	}
	return err
}

func fromMillis(millis int64) time.Time {
	if millis < 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis)
}

// tone returns the class of a kind's badge.
func tone(kind records.Kind) string {
	switch kind {
	case records.Aborted:
		return "bad"
	case records.Pending:
		return "warn"
	}
	return ""
}
