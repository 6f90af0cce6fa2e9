package frame

import (
	"context"
	"errors"
	"mime"
	"net/http"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
)

// recheckInterval is how soon a stream notices that its login has ended.
const recheckInterval = time.Second

// ErrReadOnly refuses a change, or the form for one.
var ErrReadOnly = error(&statusError{http.StatusForbidden, errors.New("this console is read-only (admin/console/mode)")})

var (
	errLoggedOut   = error(&statusError{http.StatusUnauthorized, errors.New("your session has ended; reload the page to log in")})
	errStreamEnded = error(&statusError{http.StatusRequestTimeout, errors.New("stopped after 15 minutes; start again to continue")})
)

// serve is the only way to a route's handler.
func (c *Console) serve(r *Request, route Route) {
	if err := c.admit(r); err != nil {
		if route.Kind == Change && r.repeatsFarewell() {
			return
		}
		form := loginForm{Next: r.Self()}
		if route.Kind != View {
			form.Next = ""
		}
		c.askForLogin(r, form, err)
		return
	}
	release, ok := c.cfg.Gate.Hold(r.w, r.HTTP)
	if !ok {
		return
	}
	defer release()
	defer r.close()
	err := c.run(r, route)
	if route.Kind == Change {
		c.audit(r, err)
	}
	r.finish(err)
}

func (c *Console) run(r *Request, route Route) error {
	switch {
	case route.Kind == Change && c.cfg.ReadOnly:
		return ErrReadOnly
	case route.Kind == Stream && isForeign(r.HTTP):
		return Errorf(http.StatusForbidden, "another site may not start a search or a download; start it from the console")
	case route.DescribesCluster && !r.May(acl.Describe, acl.TheCluster):
		return Errorf(http.StatusForbidden, "this page needs the permission to describe the cluster, which %s does not have", r.Principal)
	}
	place, err := c.limits.enter(route.Kind, r.Principal+" "+r.person.Visitor)
	if err != nil {
		return err
	}
	defer place.leave()
	if route.Kind == Change { // before its turn, because the sender decides how long this takes
		if err := r.parseForm(maxFormBytes); err != nil {
			return err
		}
	}
	ctx, cancel := c.lifetime(r, route.Kind)
	defer cancel()
	if route.Kind == Change {
		return r.once(ctx, func() error { return c.handle(ctx, r, route, place) })
	}
	return c.handle(ctx, r, route, place)
}

// handle calls a route's handler when it is the request's turn.
func (c *Console) handle(ctx context.Context, r *Request, route Route, place *ticket) error {
	if route.Kind != Stream {
		done, err := c.limits.work(ctx, place)
		if err != nil {
			return err
		}
		defer done()
	}
	if err := r.connect(); err != nil {
		return err
	}
	err := route.Handle(ctx, r)
	if cause := context.Cause(ctx); errors.Is(cause, errLoggedOut) || errors.Is(cause, errStreamEnded) {
		return cause
	}
	if err != nil && route.Kind == Stream && !c.stillAdmitted(r) { // the brokers have noticed it first
		return errLoggedOut
	}
	return r.uncertain(err)
}

// uncertain adds to the timeout of a change that its result is not known.
func (r *Request) uncertain(err error) error {
	if r.Submitted() && errors.Is(err, context.DeadlineExceeded) {
		return Errorf(http.StatusServiceUnavailable, "%w; the change may still take effect", err)
	}
	return err
}

// lifetime returns the context of a handler.
func (c *Console) lifetime(r *Request, kind Kind) (context.Context, context.CancelFunc) {
	switch kind {
	case View:
		return context.WithTimeout(r.HTTP.Context(), requestTimeout)
	case Change: // it runs to its end even if the browser leaves, so that the log has its result
		return context.WithTimeout(context.WithoutCancel(r.HTTP.Context()), requestTimeout)
	}
	ctx, end := context.WithCancelCause(r.HTTP.Context())
	go func() {
		recheck, deadline := time.NewTicker(recheckInterval), time.After(streamTimeout)
		defer recheck.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-deadline:
				end(errStreamEnded)
			case <-recheck.C:
				if !c.stillAdmitted(r) {
					end(errLoggedOut)
				}
			}
		}
	}()
	return ctx, func() { end(nil) }
}

// audit logs the result of a change. A request that only led to a confirmation has none, nor has a repeated one.
func (c *Console) audit(r *Request, err error) {
	log := c.log.With("principal", r.Principal, "user", r.person.User, "remote", r.HTTP.RemoteAddr, "path", r.HTTP.URL.Path)
	switch err = errors.Join(err, r.problem); {
	case r.repeated:
	case err != nil:
		log.Info("change in the console failed", "error", err)
	case !r.asked:
		log.Info("change made in the console", "change", r.change)
	}
}

func (r *Request) parseForm(limit int64) error {
	// Request.FormValue would read a multipart body later, and spill it to disk.
	if kind, _, _ := mime.ParseMediaType(r.HTTP.Header.Get("Content-Type")); kind != "application/x-www-form-urlencoded" {
		return Errorf(http.StatusUnsupportedMediaType, "the request is not a form")
	}
	r.HTTP.Body = http.MaxBytesReader(r.w, r.HTTP.Body, limit)
	err := r.HTTP.ParseForm()
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return Errorf(http.StatusRequestEntityTooLarge, "the form is larger than %s", FormatBytes(limit))
	}
	if err != nil {
		return Errorf(http.StatusBadRequest, "read the form: %w", err)
	}
	return nil
}
