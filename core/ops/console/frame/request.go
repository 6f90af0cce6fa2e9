package frame

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/ops/impersonation"
	"github.com/quorate/quorate/core/ops/timeseries"
)

// partPatience is how long a page waits for a part that it can do without.
const partPatience = 2 * time.Second

// Request is a person's request to a route. May, NewClient and Missing may be called concurrently.
type Request struct {
	HTTP            *http.Request
	Principal, Host string // as ACLs see them
	// Kafka and Admin act as the person, until the handler returns.
	Kafka *kgo.Client
	Admin *kadm.Client

	console   *Console
	section   *section
	w         http.ResponseWriter
	person    httpserver.Person
	inSession bool

	events      *Events
	downloading bool
	outcome

	described bool // About was called
	facts     []Fact
	kept      url.Values // the hashes that AboutAsBefore passes on
	refusal   error      // why a submitted form must change nothing, whatever its facts
	times     times

	mu      sync.Mutex
	clients []*kgo.Client
	missing []string
	lacks   map[string]bool // by the what of Missing
}

// outcome is what became of a change, for the log and for a form that is sent again.
type outcome struct {
	change, address string // of Done
	farewell        string // the notice of DoneWithoutLogin
	problem         error  // shown above the form
	asked           bool   // the response is a confirmation
	repeated        bool   // the response is the result of an earlier request
}

func (c *Console) request(w http.ResponseWriter, r *http.Request, s *section) *Request {
	return &Request{HTTP: r, console: c, section: s, w: w}
}

func (r *Request) setPerson(p httpserver.Person, inSession bool) {
	r.person, r.inSession, r.Principal, r.Host = p, inSession, p.Principal, p.Host
}

func (r *Request) who() acl.Client { return acl.Client{Principal: r.Principal, Host: r.Host} }

// Identity returns the person as packages impersonation and timeseries take it.
func (r *Request) Identity() impersonation.Identity {
	return impersonation.Identity{Principal: r.Principal, Host: r.Host, Fingerprint: r.person.Fingerprint}
}

// Local returns this node, for requests that any broker can answer. It is never down, and it answers a
// change of metadata only after it has applied it, so the next page shows the change.
func (r *Request) Local() *kgo.Broker { return r.Kafka.SeedBrokers()[0] }

// Node returns the id of this node.
func (r *Request) Node() int32 { return r.console.cfg.Node }

// Clock tells the cluster's time. This node's own clock may be wrong, so it must not date or select records.
func (r *Request) Clock() *clustertime.Cluster { return r.console.cfg.Clock }

// Metadata returns this node's metadata and settings, which have not passed the ACLs. They serve to foresee a refusal,
// to identify a subject and to tell what cannot be asked. A page shows nothing else from them.
func (r *Request) Metadata() (*metadata.Image, metadata.BrokerConfig) {
	return r.console.cfg.Metadata()
}

// Decoder returns the decoder of record batches. All requests share it, which bounds their memory.
func (r *Request) Decoder() *records.Decoder { return r.console.decoder }

// Name returns a wildcard of the route's path.
func (r *Request) Name(wildcard string) string { return ParseSegment(r.HTTP.PathValue(wildcard)) }

// Value returns a field of the form or a parameter of the address, without surrounding whitespace.
func (r *Request) Value(name string) string {
	if r.HTTP.Form == nil {
		return strings.TrimSpace(r.HTTP.URL.Query().Get(name))
	}
	return strings.TrimSpace(r.HTTP.Form.Get(name))
}

// May reports whether the ACLs allow the person an operation.
func (r *Request) May(op acl.Operation, on acl.Resource) bool {
	return r.console.cfg.Allowed(r.who(), op, on)
}

// Require refuses a form that the person could not submit: in a read-only console, or without a permission.
func (r *Request) Require(op acl.Operation, on acl.Resource) error {
	switch {
	case r.ReadOnly():
		return ErrReadOnly
	case r.May(op, on):
		return nil
	case on == acl.TheCluster:
		return Errorf(http.StatusForbidden, "that needs the permission %s on the cluster, which %s does not have", op, r.Principal)
	}
	return Errorf(http.StatusForbidden, "that needs the permission %s on %s %s, which %s does not have", op, on.Type, on.Name, r.Principal)
}

// MayChange is like May, but false in a read-only console. It decides which buttons to show.
func (r *Request) MayChange(op acl.Operation, on acl.Resource) bool {
	return !r.ReadOnly() && r.May(op, on)
}

// MayChangeSome is like MayChange, for any resource of a type.
func (r *Request) MayChangeSome(op acl.Operation, on acl.ResourceType) bool {
	return !r.ReadOnly() && r.console.cfg.AllowedSome(r.who(), op, on)
}

// ReadOnly reports whether the console refuses every change.
func (r *Request) ReadOnly() bool { return r.console.cfg.ReadOnly }

// LoggedInWithPassword reports whether the person's login rests on the password of a user.
func (r *Request) LoggedInWithPassword(user string) bool {
	return r.person.Proof == httpserver.Password && r.person.User == user
}

// Confidential reports whether a password may be sent the way this request came.
func (r *Request) Confidential() bool { return r.console.cfg.Gate.Confidential(r.HTTP) }

func (r *Request) connect() (err error) {
	if r.Kafka, err = r.NewClient(); err == nil {
		r.Admin = kadm.NewClient(r.Kafka)
	}
	return err
}

// NewClient returns another client that acts as the person. It is closed when the handler returns.
func (r *Request) NewClient(opts ...kgo.Opt) (*kgo.Client, error) {
	client, err := r.console.cfg.Client(r.Identity(), opts...)
	if err != nil {
		return nil, fmt.Errorf("create a Kafka client: %w", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clients = append(r.clients, client)
	return client, nil
}

func (r *Request) close() {
	if r.events != nil {
		r.events.stop() // in case the handler has panicked
	}
	for _, client := range r.clients {
		client.Close()
	}
}

// Part is something that a page can do without.
type Part struct {
	What string // begins a sentence: "Sizes"
	Ask  func(context.Context) error
}

// Gather asks for the parts concurrently, and reports those that fail or are slow with Missing.
func (r *Request) Gather(ctx context.Context, parts ...Part) {
	ctx, cancel := context.WithTimeout(ctx, partPatience)
	defer cancel()
	errs := make([]error, len(parts))
	var wg sync.WaitGroup
	for i, p := range parts {
		wg.Go(func() { errs[i] = p.Ask(ctx) })
	}
	wg.Wait()
	for i, err := range errs {
		if err != nil {
			r.Missing(parts[i].What, err)
		}
	}
}

// Missing adds a notice that the page lacks something, and why.
func (r *Request) Missing(what string, why error) {
	line := what + ": " + explain(why)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.missing, line) {
		r.missing = append(r.missing, line)
	}
	if r.lacks == nil {
		r.lacks = map[string]bool{}
	}
	r.lacks[what] = true
}

// Lacks reports whether Missing was called for any of these parts.
func (r *Request) Lacks(what ...string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(what, func(part string) bool { return r.lacks[part] })
}

// Absent is like Missing, for the nodes that a history lacks.
func (r *Request) Absent(what string, nodes timeseries.Missing) {
	for _, n := range nodes {
		r.Missing(what, errors.New(n.Reason))
	}
}

// JSON sends a value as the response.
func (r *Request) JSON(v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encode the response: %w", err)
	}
	r.send(http.StatusOK, "application/json", body)
	return nil
}

func (r *Request) send(status int, contentType string, body []byte) {
	r.w.Header().Set("Content-Type", contentType)
	r.w.WriteHeader(status)
	_, _ = patientWriter{r.w}.Write(body) // fails only if the client has disconnected
}

// finish ends the response after the handler has returned.
func (r *Request) finish(err error) {
	switch {
	case r.events != nil:
		r.events.finish(err)
	case err == nil:
	case r.downloading:
		if !errors.Is(err, context.Canceled) {
			r.console.log.Warn("download was interrupted", "principal", r.Principal, "path", r.HTTP.URL.Path, "error", err)
		}
		panic(http.ErrAbortHandler) // breaks the connection, so that the browser does not take the file for complete
	default:
		r.fail(err)
	}
}
