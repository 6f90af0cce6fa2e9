// Package frame is what all pages of the web console share: routing, login, the checks of every request, limits, the
// layout, and the parts of pages, such as tables, charts and confirmations. ../DESIGN.md has the rules.
//
// A [Section] registers routes. Its handlers get a [Request], which holds a Kafka client that acts as the person who
// sent it. No handler runs without such a person. Templates are parsed on first use.
package frame

import (
	"context"
	"html/template"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/ops/impersonation"
)

// Kind says what a route does, which decides its method and its limits.
type Kind int

// The kinds of route.
const (
	View   Kind = iota // a GET request that changes nothing
	Change             // a POST request with a form; it is logged, and refused by a read-only console
	Stream             // a long GET request that changes nothing: events or a download
)

// Route is a page or an action.
type Route struct {
	Kind Kind
	Path string // as in http.ServeMux, without the method
	// DescribesCluster restricts the route to people who may describe the cluster. It is for data that does not come
	// through the person's client.
	DescribesCluster bool
	// Handle answers the request. An error becomes an error page, or the last event of a stream.
	Handle func(context.Context, *Request) error
}

// Pattern returns the route as http.ServeMux takes it.
func (r Route) Pattern() string {
	if r.Kind == Change {
		return "POST " + r.Path
	}
	return "GET " + r.Path
}

// Section is a group of pages with their templates.
type Section struct {
	Name string
	// Files holds templates/*.html, and optionally static/*, which is served at static/NAME/.
	Files  fs.FS
	Funcs  template.FuncMap
	Nav    []Link // its entries in the navigation
	Routes []Route
}

// Gate identifies people. httpserver.Gate implements it, and documents the methods.
type Gate interface {
	CheckHost(*http.Request) error
	Ways(*http.Request) httpserver.Ways
	Confidential(*http.Request) bool
	LogIn(w http.ResponseWriter, r *http.Request, user, secret string) (httpserver.Login, error)
	Identify(http.ResponseWriter, *http.Request) (httpserver.Login, error)
	Admit(*http.Request, httpserver.Login) (httpserver.Person, error)
	Hold(http.ResponseWriter, *http.Request) (release func(), ok bool)
}

// Config connects a console to its node.
type Config struct {
	ReadOnly bool
	// PathPrefix is removed from requests that start with it. It must pass CheckPrefix.
	PathPrefix string
	// Exposure, unless empty, says that strangers can use the console, and how to close it. Every page shows it.
	Exposure string

	Cluster, Version string
	Node             int32
	// Address is the admin listener's. It keeps the cookies of nodes on one host apart.
	Address string
	// Clock tells the cluster's time. Nil means the machine's clock.
	Clock *clustertime.Cluster

	Gate Gate
	// Client returns a Kafka client whose requests are authorized as those of who.
	Client func(who impersonation.Identity, opts ...kgo.Opt) (*kgo.Client, error)
	// Allowed applies the cluster's ACLs.
	Allowed func(acl.Client, acl.Operation, acl.Resource) bool
	// AllowedSome reports whether they allow an operation on any resource of a type.
	AllowedSome func(acl.Client, acl.Operation, acl.ResourceType) bool
	// Metadata returns the node's metadata and settings; see Request.Metadata.
	Metadata func() (*metadata.Image, metadata.BrokerConfig)
}

// Console serves the pages of its sections. It implements httpserver.Console.
type Console struct {
	cfg      Config
	log      *slog.Logger
	prefix   string // empty, or like /kafka
	nav      []Link
	routes   func() *http.ServeMux
	own      *section // for the frame's own pages
	assets   *assets
	sessions *sessions
	notices  notices
	forms    *forms
	limits   *limits
	decoder  *records.Decoder
}

// New returns a console.
func New(cfg Config, sections []Section, log *slog.Logger) *Console {
	c := &Console{
		cfg: cfg, log: log.With("component", "console"), prefix: cleanPrefix(cfg.PathPrefix),
		own: newSection(Section{Name: "frame"}), assets: newAssets(sections), sessions: newSessions(cfg), limits: newLimits(),
		forms: newForms(), decoder: records.NewDecoder(), nav: navigation(sections),
	}
	c.routes = sync.OnceValue(func() *http.ServeMux {
		mux := http.NewServeMux()
		mux.Handle("GET /static/{section}/{file...}", c.assets)
		mux.HandleFunc("GET /login", c.showLogin)
		mux.HandleFunc("POST /login", c.logIn)
		mux.HandleFunc("POST /logout", c.logOut)
		for _, s := range sections {
			parsed := newSection(s)
			for _, route := range s.Routes {
				mux.HandleFunc(route.Pattern(), func(w http.ResponseWriter, r *http.Request) { c.serve(c.request(w, r, parsed), route) })
			}
		}
		return mux
	})
	return c
}

// Serves implements httpserver.Console.
func (c *Console) Serves(r *http.Request) bool {
	_, pattern := c.routes().Handler(c.withoutPrefix(r))
	return pattern != ""
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	bare := c.prefix != "" && r.URL.Path == c.prefix
	r = c.withoutPrefix(r)
	setSecurityHeaders(w.Header())
	if err := c.checkSource(r); err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	_, pattern := c.routes().Handler(r)
	switch {
	case bare:
		c.request(w, r, c.own).redirect(Query(path.Base(c.prefix) + "/?" + r.URL.RawQuery))
	case r.URL.Path == "/" && r.URL.RawQuery == slashQuery:
		c.assets.serve(w, r, "frame", "slash.js")
	case r.URL.Path != "/" && strings.HasSuffix(r.URL.Path, "/") && r.Method == http.MethodGet:
		page := url.URL{Path: strings.Trim(r.URL.Path, "/"), RawQuery: r.URL.RawQuery}
		c.request(w, r, c.own).redirect(page.String())
	case pattern == "":
		c.serve(c.request(w, r, c.own), Route{Handle: func(context.Context, *Request) error {
			return Errorf(http.StatusNotFound, "the console has no page at this address")
		}})
	default:
		c.routes().ServeHTTP(w, r)
	}
}
