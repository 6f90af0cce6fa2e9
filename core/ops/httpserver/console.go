package httpserver

import (
	"net/http"
	"strconv"
	"strings"
)

// Console serves web pages beside the routes for programs. It checks its requests itself, with a Gate.
type Console interface {
	http.Handler
	// Serves reports whether the console has a route for the request.
	Serves(*http.Request) bool
}

// SetConsole serves a console from now on.
func (s *Server) SetConsole(c Console) { s.console.Store(&c) }

// consoleFor returns the console if the request is for it, or nil. A route for programs keeps its answer, except that
// a browser gets the page at /consensus. A browser also gets the console's answer to an unknown path.
func (s *Server) consoleFor(w http.ResponseWriter, r *http.Request) Console {
	c := s.console.Load()
	if c == nil {
		return nil
	}
	if r.URL.Path == "/consensus" && r.Method == http.MethodGet {
		w.Header().Set("Vary", "Accept")
		if PrefersHTML(r) && (*c).Serves(r) {
			return *c
		}
		return nil
	}
	if _, pattern := s.routes.Load().Handler(r); pattern == "" && ((*c).Serves(r) || r.Method == http.MethodGet && PrefersHTML(r)) {
		return *c
	}
	return nil
}

// PrefersHTML reports whether a request names HTML in its Accept header, and ranks it above both JSON and a wildcard.
// Java's HttpURLConnection sends such a header by default, but unlike a browser it lists image/gif.
func PrefersHTML(r *http.Request) bool {
	var html, other float64
	for item := range strings.SplitSeq(strings.ToLower(strings.Join(r.Header.Values("Accept"), ",")), ",") {
		kind, parameters, _ := strings.Cut(strings.ReplaceAll(item, " ", ""), ";")
		quality := 1.0
		if _, q, ok := strings.Cut(parameters, "q="); ok {
			quality, _ = strconv.ParseFloat(q, 64) // a malformed weight counts as 0
		}
		switch kind {
		case "text/html":
			html = quality
		case "application/json", "application/*", "*/*":
			other = max(other, quality)
		case "image/gif":
			return false
		}
	}
	return html > other
}
