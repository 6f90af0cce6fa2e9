package frame

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/ops/httpserver"
)

// statusError is an error with its HTTP status.
type statusError struct {
	status int
	error
}

func (e *statusError) Unwrap() error { return e.error }

// Errorf is like fmt.Errorf, and sets the status of the error page.
func Errorf(status int, format string, args ...any) error {
	return &statusError{status, fmt.Errorf(format, args...)}
}

// IsForbidden reports whether the ACLs caused an error.
func IsForbidden(err error) bool { return err != nil && statusOf(err, 0) == http.StatusForbidden }

func statusOf(err error, otherwise int) int {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e.status
	}
	if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(shards.Errs) > 0 {
		err = shards.Errs[0].Err
	}
	code, fromKafka := errors.AsType[*kerr.Error](err)
	switch {
	case fromKafka && strings.HasSuffix(code.Message, "_AUTHORIZATION_FAILED"):
		return http.StatusForbidden
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.GroupIDNotFound), errors.Is(err, kerr.TransactionalIDNotFound):
		return http.StatusNotFound
	case clienterror.IsUnavailable(err), errors.Is(err, context.DeadlineExceeded):
		return http.StatusServiceUnavailable
	case fromKafka:
		return http.StatusUnprocessableEntity
	}
	return otherwise
}

// explain describes an error. It keeps the words of an error that the console or a view has already explained.
func explain(err error) string {
	switch e := err.(type) { //nolint:errorlint // only an unwrapped error lacks an explanation
	case *kadm.ShardErrors:
		var lines []string
		for _, shard := range e.Errs {
			line := clienterror.Reason(shard.Err)
			if shard.Broker.NodeID >= 0 && !strings.Contains(line, "broker") {
				line = fmt.Sprintf("broker %d: %s", shard.Broker.NodeID, line)
			}
			lines = append(lines, line)
		}
		return strings.Join(lines, "; ")
	case *kerr.Error, *kadm.AuthError:
		return clienterror.Reason(err)
	}
	return strings.ReplaceAll(clienterror.OneLine(err), context.DeadlineExceeded.Error(), "timed out")
}

// Sentence describes an error with a capital letter and a full stop. A first word that may be a name stays as it is.
func Sentence(err error) string {
	text := strings.TrimSuffix(explain(err), ".") + "."
	if word, _, _ := strings.Cut(text, " "); strings.ContainsAny(strings.TrimSuffix(word, "."), "._-/=") {
		return text
	}
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}

// WantsPage reports whether a browser will show the response, as opposed to a script that reads it.
func (r *Request) WantsPage() bool { return httpserver.PrefersHTML(r.HTTP) }

// fail answers with an error: as a page for a browser, and as text for a script.
func (r *Request) fail(err error) {
	status := statusOf(err, http.StatusInternalServerError)
	if status == http.StatusInternalServerError && r.HTTP.Context().Err() == nil {
		r.console.log.Warn("console request failed", "principal", r.Principal, "path", r.HTTP.URL.Path, "error", err)
	}
	if !r.WantsPage() {
		http.Error(r.w, Visible(Sentence(err)), status)
		return
	}
	title := "That did not work"
	switch status {
	case http.StatusForbidden:
		title = "Not allowed"
	case http.StatusNotFound:
		title = "Not found"
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		title = "Not available right now"
	}
	r.renderOwn(status, Page{Template: "error", Title: title, Problem: err})
}
