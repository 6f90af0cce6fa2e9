package frame

import (
	"errors"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Fact is something that a page says about the subject of its form: which one it is, or what state it is in.
type Fact struct {
	Name  string // unique within the form
	Value any    // compared as fmt prints it; the page holds only a keyed hash
	// Otherwise completes the sentence "Nothing was changed, because ... since the page was loaded".
	Otherwise string
}

func (f Fact) field() string { return "seen-" + f.Name }

// About names the facts that the page's form relies on. A handler calls it with their present values, both before it
// shows a form and before it makes the change. The frame refuses to render a form without that call.
//
// An error means that the submitted form must change nothing: a fact has changed, or the form was sent before. The
// handler then shows the form again, with the error as the Page's Problem.
func (r *Request) About(facts ...Fact) error {
	r.facts, r.kept, r.described = facts, nil, true
	if r.refusal != nil {
		return r.refusal
	}
	for _, f := range facts {
		if r.Changed(f) {
			return Errorf(http.StatusConflict, "nothing was changed, because %s since the page was loaded; check the page, which now shows the present state", f.Otherwise)
		}
	}
	return nil
}

// AboutAsBefore takes the place of About when a form was submitted, but its subject could not be looked up. The form
// that is shown again relies on the same facts as the submitted one. The handler must change nothing. An error is a
// refusal that does not depend on the facts.
func (r *Request) AboutAsBefore() error {
	r.facts, r.kept, r.described = nil, url.Values{}, true
	// The hashes of another run match no fact, and its form is refused anyway.
	if r.console.forms.identify(r.HTTP).serial != 0 {
		maps.Copy(r.kept, r.HTTP.PostForm)
		maps.DeleteFunc(r.kept, func(name string, _ []string) bool { return !isSeal(name) || name == formField })
	}
	return r.refusal
}

// Submitted reports whether the request submits a form, as opposed to asking for it.
func (r *Request) Submitted() bool { return r.HTTP.Method == http.MethodPost }

// Changed reports whether the submitted form was shown with another value of a fact.
func (r *Request) Changed(f Fact) bool {
	seen, ok := r.HTTP.PostForm[f.field()]
	return ok && seen[0] != r.console.forms.digest(f)
}

// hasSeen reports whether the submitted form was shown with all the facts.
func (r *Request) hasSeen(facts []Fact) bool {
	for _, f := range facts {
		if !r.HTTP.PostForm.Has(f.field()) {
			return false
		}
	}
	return true
}

// changingForm matches the start tag of a form that is posted. Text from elsewhere is escaped, and cannot match.
var changingForm = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?i)<form\s[^>]*\bmethod="post"[^>]*>`) })

// seal puts a new id and the facts into each form of a page's body that changes something.
func (r *Request) seal(body []byte) ([]byte, error) {
	for _, tag := range slices.Backward(changingForm().FindAllIndex(body, -1)) {
		if !r.described {
			return nil, errors.New("the page has a form, but its handler has not called About")
		}
		fields := url.Values{formField: {r.console.forms.issue()}}
		maps.Copy(fields, r.kept)
		for _, f := range r.facts {
			fields.Set(f.field(), r.console.forms.digest(f))
		}
		hidden, err := r.console.own.execute("hidden", fields)
		if err != nil {
			return nil, err
		}
		body = slices.Insert(body, tag[1], hidden...)
	}
	return body, nil
}

// isSeal reports whether a field of a form was added by seal.
func isSeal(field string) bool { return field == formField || strings.HasPrefix(field, "seen-") }
