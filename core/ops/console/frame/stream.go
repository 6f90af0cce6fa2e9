package frame

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"sync"
	"time"
)

const (
	// writeTimeout is how long a browser may leave a response unread.
	writeTimeout = 30 * time.Second
	// keepAliveInterval keeps proxies from closing a quiet stream.
	keepAliveInterval = 15 * time.Second
)

// patientWriter gives each write its own deadline, in place of the listener's deadline for the whole response.
type patientWriter struct{ w http.ResponseWriter }

func (p patientWriter) Write(b []byte) (int, error) {
	err := http.NewResponseController(p.w).SetWriteDeadline(time.Now().Add(writeTimeout))
	if err != nil && !errors.Is(err, http.ErrNotSupported) {
		return 0, err
	}
	return p.w.Write(b)
}

// Download starts a file for the browser to save. If the handler fails afterwards, so does the download.
func (r *Request) Download(name, contentType string) io.Writer {
	r.downloading = true
	r.w.Header().Set("Content-Type", contentType)
	r.w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	return patientWriter{r.w}
}

// Flush sends what was written to a Download so far.
func (r *Request) Flush() error { return http.NewResponseController(r.w).Flush() }

// Events is a stream of server-sent events, whose data is JSON. Its last event is "end", or "failure" with a sentence.
// It is safe for concurrent use.
type Events struct {
	section *section
	turn    chan struct{} // held while writing
	w       http.ResponseWriter
	stop    func() // ends the keep-alives, and waits for the last one
}

// Events starts the response as a stream of events.
func (r *Request) Events() *Events {
	if r.events != nil {
		return r.events
	}
	r.w.Header().Set("Content-Type", "text/event-stream")
	r.w.Header().Set("X-Accel-Buffering", "no") // for nginx
	e := &Events{section: r.section, turn: make(chan struct{}, 1), w: r.w}
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for e.write(":\n\n") == nil {
			select {
			case <-done:
				return
			case <-time.After(keepAliveInterval):
			}
		}
	})
	e.stop = sync.OnceFunc(func() {
		close(done)
		wg.Wait()
	})
	r.events = e
	return e
}

// Send sends an event. An error means that the browser has gone.
func (e *Events) Send(event string, data any) error {
	encoded, err := json.Marshal(data)
	if err != nil {
		return fmt.Errorf("encode event %s: %w", event, err)
	}
	return e.write("event: " + event + "\ndata: " + string(encoded) + "\n\n")
}

// HTML returns the output of one of the section's templates, for the data of an event.
func (e *Events) HTML(template string, data any) (string, error) {
	html, err := e.section.execute(template, data)
	return string(html), err
}

func (e *Events) write(text string) error {
	e.turn <- struct{}{}
	defer func() { <-e.turn }()
	if _, err := io.WriteString(patientWriter{e.w}, text); err != nil {
		return err
	}
	return http.NewResponseController(e.w).Flush()
}

func (e *Events) finish(err error) {
	e.stop()
	event, data := "end", ""
	if err != nil {
		event, data = "failure", Visible(Sentence(err))
	}
	_ = e.Send(event, data) // fails only if the browser has gone
}
