package frame

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/httpserver"
)

//go:embed templates static
var files embed.FS

// Page is a template of the section, and what the layout shows around it.
type Page struct {
	Template string
	Data     any // the template's dot

	Title   string
	Crumbs  []Link // the pages above this one
	Tabs    []Link
	Actions []Link // buttons beside the title
	// Scripts and Styles are files in the section's static directory.
	Scripts, Styles []string
	// Live makes the browser fetch the page every few seconds, and replace the elements with an id and data-live.
	Live bool
	// Problem is why a form is shown again. It decides the status.
	Problem error
}

// section holds the templates of a Section, together with the frame's.
type section struct {
	name      string
	templates func() (*template.Template, error)
}

func newSection(s Section) *section {
	return &section{name: s.Name, templates: sync.OnceValues(func() (*template.Template, error) {
		t, err := template.New("").Funcs(templateFuncs()).Funcs(s.Funcs).ParseFS(files, "templates/parts.html")
		if err != nil {
			return nil, err
		}
		if s.Files == nil {
			return t.ParseFS(files, "templates/pages.html")
		}
		return t.ParseFS(s.Files, "templates/*.html")
	})}
}

func (s *section) execute(name string, data any) ([]byte, error) {
	var out bytes.Buffer
	t, err := s.templates()
	if err == nil {
		err = t.ExecuteTemplate(&out, name, data)
	}
	if err != nil {
		return nil, fmt.Errorf("render %s of section %s: %w", name, s.name, err)
	}
	return out.Bytes(), nil
}

// layout is the data of the template around every page.
type layout struct {
	Page
	Config  Config
	Section string
	Body    template.HTML

	Root, Self string
	AtRoot     bool
	Nav, Tabs  []place

	Person              httpserver.Person
	InSession, CanLogIn bool

	Notice, Problem string
	Missing         []string
	Times           []usedTime
	Pinned          bool // Self differs from the address that was asked for
}

// place is a link that may lead to the current page.
type place struct {
	Link
	Current bool
}

// Render sends a page.
func (r *Request) Render(p Page) error {
	status := http.StatusOK
	if p.Problem != nil {
		p.Problem = r.uncertain(p.Problem)
		r.problem = p.Problem
		status = statusOf(p.Problem, http.StatusUnprocessableEntity)
	}
	return r.render(status, r.section, p)
}

// Fragment sends one of the section's templates without the layout, for a script to insert.
func (r *Request) Fragment(template string, data any) error {
	body, err := r.section.execute(template, data)
	if err == nil {
		r.send(http.StatusOK, "text/html; charset=utf-8", body)
	}
	return err
}

// renderOwn sends one of the frame's pages.
func (r *Request) renderOwn(status int, p Page) {
	if err := r.render(status, r.console.own, p); err != nil {
		http.Error(r.w, err.Error(), http.StatusInternalServerError)
	}
}

func (r *Request) render(status int, s *section, p Page) error {
	body, err := s.execute(p.Template, p.Data)
	if err != nil {
		return err
	}
	if p.Template != loginTemplate {
		if body, err = r.seal(body); err != nil {
			return err
		}
	}
	if r.Value(zoneParameter) != "" && len(r.times.used) == 0 && p.Problem == nil {
		r.Pin(zoneParameter, "") // it would only lengthen the address
	}
	l := layout{
		Page: p, Config: r.console.cfg, Section: s.name, Body: template.HTML(body), // escaped by its own template
		Root: r.root(), Self: r.Self(), AtRoot: r.HTTP.URL.Path == "/",
		Person: r.person, InSession: r.inSession, Missing: r.missing, Times: r.times.used, Pinned: len(r.times.pinned) > 0,
		Notice: r.console.notices.take(r.HTTP.URL.Query().Get(noticeParameter), r.Principal),
	}
	if p.Problem != nil {
		l.Problem = Sentence(p.Problem)
	}
	if r.Principal != "" {
		ways := r.console.cfg.Gate.Ways(r.HTTP)
		l.CanLogIn = !r.inSession && (ways.Password || ways.Token)
		here := r.path()
		if len(p.Crumbs) > 0 {
			here = p.Crumbs[0].URL
		}
		l.Nav, l.Tabs = markCurrent(r.permitted(r.console.nav), here), markCurrent(r.permitted(p.Tabs), r.path())
	}
	page, err := r.console.own.execute("layout", l)
	if err == nil {
		r.send(status, "text/html; charset=utf-8", page)
	}
	return err
}

// navigation returns the links at the top of every page.
func navigation(sections []Section) (links []Link) {
	for _, s := range sections {
		for _, l := range s.Nav {
			if slices.ContainsFunc(s.Routes, func(r Route) bool { return r.Path == "/"+l.URL && r.DescribesCluster }) {
				l.Needs, l.On = acl.Describe, acl.TheCluster
			}
			links = append(links, l)
		}
	}
	return links
}

// permitted leaves out the links to pages that would refuse the person.
func (r *Request) permitted(links []Link) []Link {
	return slices.DeleteFunc(slices.Clone(links), func(l Link) bool { return l.Needs != 0 && !r.May(l.Needs, l.On) })
}

// markCurrent marks the link that leads to the page here, or else to the closest page above it.
func markCurrent(links []Link, here string) []place {
	places, best := make([]place, len(links)), -1
	for i, l := range links {
		places[i].Link = l
		if (here == l.URL || strings.HasPrefix(here, l.URL+"/")) && (best < 0 || len(l.URL) > len(links[best].URL)) {
			best = i
		}
	}
	if best >= 0 {
		places[best].Current = true
	}
	return places
}
