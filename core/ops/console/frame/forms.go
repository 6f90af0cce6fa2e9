package frame

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
)

// formField holds the id of a form: the node's run, a serial number and a random part, separated by dots.
const formField = "form-id"

const (
	// maxResultBytes bounds the results that a node remembers. A new one displaces the oldest.
	maxResultBytes = 4 << 20
	// resultOverhead is what a result takes besides its texts.
	resultOverhead = 256
)

var errForgotten = error(&statusError{http.StatusConflict, errors.New("nothing was changed, because this node cannot tell whether the form was sent before: " +
	"it is old, the node has restarted, or another node has served it; if the change is still needed, send the form again")})

// forms makes each form take effect once, however often a browser sends it. It is safe for concurrent use.
type forms struct {
	run    string // differs after a restart
	secret string // keys the digests, which would otherwise help to guess a password

	mu        sync.Mutex
	issued    uint64
	forgotten uint64                 // a form up to this serial number may have a result that was displaced
	running   map[string]*submission // by path
	results   map[submissionKey]*result
	order     []submissionKey // of results, oldest first
	bytes     int
}

// submissionKey covers a form's id, its address and its fields. A form that was edited after Back is another change.
type submissionKey [sha256.Size]byte

// submission is a form that a browser has sent.
type submission struct {
	key    submissionKey
	path   string
	serial uint64 // 0 unless this run has issued the form
	done   chan struct{}
}

// result is what became of a submission. It holds only what the page has said, and so never a password.
type result struct {
	serial uint64
	owner  string // as of Request.owner; empty if the change has ended the owner's login
	// A change that was made has a notice for the page at address. One that failed has a status, and its reason as notice.
	address, notice string
	status          int
}

func (r *result) size() int { return resultOverhead + len(r.owner) + len(r.address) + len(r.notice) }

func newForms() *forms {
	return &forms{run: rand.Text()[:8], secret: rand.Text(), running: map[string]*submission{}, results: map[submissionKey]*result{}}
}

// issue returns the id for a new form.
func (f *forms) issue() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.issued++
	return fmt.Sprintf("%s.%d.%s", f.run, f.issued, rand.Text())
}

func (f *forms) sum(format string, args ...any) [sha256.Size]byte {
	mac := hmac.New(sha256.New, []byte(f.secret))
	fmt.Fprintf(mac, format, args...)
	return [sha256.Size]byte(mac.Sum(nil))
}

func (f *forms) digest(fact Fact) string {
	sum := f.sum("fact %q %v", fact.Name, fact.Value)
	return hex.EncodeToString(sum[:12])
}

// identify returns the submission of a request whose form has been parsed.
func (f *forms) identify(r *http.Request) *submission {
	s := &submission{key: f.sum("form %q %s", r.URL.RequestURI(), r.PostForm.Encode()), path: r.URL.Path, done: make(chan struct{})}
	if rest, ours := strings.CutPrefix(r.PostForm.Get(formField), f.run+"."); ours {
		number, _, _ := strings.Cut(rest, ".")
		s.serial, _ = strconv.ParseUint(number, 10, 64)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.serial > f.issued {
		s.serial = 0
	}
	return s
}

// begin waits until no other submission runs at the same path. Two forms about one subject thus cannot both find its
// facts unchanged, and a repeated form finds the first result. The caller must call end unless begin fails.
func (f *forms) begin(ctx context.Context, s *submission) error {
	for {
		f.mu.Lock()
		other := f.running[s.path]
		if other == nil {
			f.running[s.path] = s
		}
		f.mu.Unlock()
		if other == nil {
			return nil
		}
		select {
		case <-other.done:
		case <-ctx.Done():
			return Errorf(http.StatusServiceUnavailable, "an earlier change at this address has not finished; look at its result before you try again")
		}
	}
}

// end lets the next submission begin. It remembers the result, unless that is nil.
func (f *forms) end(s *submission, res *result) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.running, s.path)
	close(s.done)
	if res == nil || s.serial == 0 || f.results[s.key] != nil {
		return
	}
	res.serial = s.serial
	f.results[s.key] = res
	f.order = append(f.order, s.key)
	f.bytes += res.size()
	for f.bytes > maxResultBytes {
		oldest := f.results[f.order[0]]
		delete(f.results, f.order[0])
		f.order = f.order[1:]
		f.bytes -= oldest.size()
		f.forgotten = max(f.forgotten, oldest.serial)
	}
}

// earlier returns the result of the same submission, or nil. certain is false if there may have been one that is not
// remembered.
func (f *forms) earlier(s *submission) (res *result, certain bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	res = f.results[s.key]
	return res, res != nil || s.serial > f.forgotten
}

// await is like earlier, for a sender without a login. It waits only for the same submission, and delays no other.
func (f *forms) await(ctx context.Context, s *submission) *result {
	f.mu.Lock()
	other := f.running[s.path]
	f.mu.Unlock()
	if other != nil && other.key == s.key {
		select {
		case <-other.done:
		case <-ctx.Done():
		}
	}
	res, _ := f.earlier(s)
	return res
}
