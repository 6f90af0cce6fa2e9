package frame

import (
	"crypto/rand"
	"maps"
	"net/http"
	"net/url"
	"sync"
)

// The fields of a confirmation with the person's answer.
const (
	confirmField = "confirm"
	optionField  = "option"
)

// Confirmation asks before something is destroyed.
type Confirmation struct {
	Title, Text string
	Items       []string // what will be destroyed
	Button      string
	Type        string // a name that the person must type, if any
	Option      string // the label of a checkbox, if any; see Opted
	Cancel      string // the URL to go back to
	// About is what the question relies on, as for Request.About. An answer to other facts does not count.
	About []Fact
	// Seen are further fields of the form. They let a change cover only what the person was shown.
	Seen url.Values
}

// Confirmed reports whether the posted form answers the confirmation. If not, the handler calls Confirm.
func (r *Request) Confirmed(c Confirmation) bool {
	return r.About(c.About...) == nil && r.hasSeen(c.About) && r.answers(c)
}

func (r *Request) answers(c Confirmation) bool {
	answer, ok := r.HTTP.PostForm[confirmField]
	return ok && (c.Type == "" || answer[0] == c.Type || r.Value(confirmField) == Visible(c.Type))
}

// Opted reports whether the person has ticked a confirmation's Option.
func (r *Request) Opted() bool { return r.HTTP.PostForm.Has(optionField) }

// Confirm shows a confirmation. Its form repeats the posted fields, and goes to the same address. A handler first
// refuses whatever it knows that the brokers would refuse.
func (r *Request) Confirm(c Confirmation) error {
	if r.ReadOnly() {
		return ErrReadOnly
	}
	r.asked = true
	fields := url.Values{}
	maps.Copy(fields, r.HTTP.PostForm)
	maps.DeleteFunc(fields, func(name string, _ []string) bool { return isSeal(name) || name == confirmField || name == optionField })
	maps.Copy(fields, c.Seen)
	r.problem = r.About(c.About...)
	p := Page{Template: "confirm", Title: c.Title, Problem: r.problem}
	if p.Problem == nil && r.HTTP.PostForm.Has(confirmField) && !r.answers(c) {
		p.Problem = Errorf(http.StatusUnprocessableEntity, "the name does not match, so nothing has changed")
	}
	p.Data = struct {
		Confirmation
		Action string
		Fields url.Values
		Opted  bool
	}{c, r.Self(), fields, r.Opted()}
	status := http.StatusOK
	if p.Problem != nil {
		status = statusOf(p.Problem, http.StatusUnprocessableEntity)
	}
	return r.render(status, r.console.own, p)
}

// Done ends a change: it logs the notice, and shows it on the page at address.
func (r *Request) Done(address, notice string) error {
	r.change, r.address = notice, address
	return r.showNotice(address, notice, r.Principal)
}

// DoneWithoutLogin is like Done, for a change that has ended the person's login. The login form shows the notice, so
// that must name no one. The log gets the text logged.
func (r *Request) DoneWithoutLogin(address, notice, logged string) error {
	r.change, r.address, r.farewell = logged, address, notice
	return r.showNotice(address, notice, "")
}

func (r *Request) showNotice(address, notice, principal string) error {
	return r.Redirect(Query(address, noticeParameter, r.console.notices.put(notice, principal)))
}

// noticeParameter names a notice in an address. The text stays on the node, so that no link can forge one.
const noticeParameter = "done"

// notices wait for the page after a redirect. A new one displaces the oldest. One without a principal is for anyone who
// has its id.
type notices struct {
	mu   sync.Mutex
	ring [maxRequests]struct{ id, principal, text string }
	next int
}

func (n *notices) put(text, principal string) (id string) {
	id = rand.Text()
	n.mu.Lock()
	defer n.mu.Unlock()
	slot := &n.ring[n.next]
	slot.id, slot.principal, slot.text = id, principal, text
	n.next = (n.next + 1) % len(n.ring)
	return id
}

func (n *notices) take(id, principal string) (text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i := range n.ring {
		if slot := &n.ring[i]; slot.id == id && (slot.principal == principal || slot.principal == "") {
			text, slot.text = slot.text, ""
		}
	}
	return text
}
