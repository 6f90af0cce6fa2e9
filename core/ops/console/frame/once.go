package frame

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
)

// owner names the person who may see the result of a change.
func (r *Request) owner() string {
	return fmt.Sprintf("%q %q %q", r.Principal, r.person.User, r.person.Visitor)
}

// once calls handle for a Change, unless the same form has already made it. A request without a form id is not from a
// page of the console, and is handled each time.
func (r *Request) once(ctx context.Context, handle func() error) (err error) {
	forms := r.console.forms
	s := forms.identify(r.HTTP)
	if err := forms.begin(ctx, s); err != nil {
		return err
	}
	var res *result
	defer func() { forms.end(s, res) }()

	first, certain := forms.earlier(s)
	switch {
	case first == nil && (certain || !r.HTTP.PostForm.Has(formField)):
		err = handle()
		res = r.result(err)
		return err
	case first == nil:
		r.refusal = errForgotten
		return handle()
	case first.owner != "" && first.owner != r.owner():
		r.refusal = Errorf(http.StatusConflict, "nothing was changed, because this form was already sent under another login")
		return handle()
	case first.status == 0:
		return r.repeat(first)
	}
	// The handler shows its form with the first failure. It must not try again, because that may have taken effect.
	r.refusal, r.repeated = Errorf(first.status, "%s", first.notice), true
	if handle() != nil {
		return r.refusal
	}
	return nil
}

// result returns what to remember of a handled form, or nil if it has only led to a question.
func (r *Request) result(err error) *result {
	failure := cmp.Or(err, r.problem)
	switch {
	case r.farewell != "":
		return &result{address: r.address, notice: r.farewell}
	case r.address != "":
		return &result{owner: r.owner(), address: r.address, notice: r.change}
	case failure == nil, errors.Is(failure, errBusy):
		return nil
	case err == nil:
		return &result{owner: r.owner(), status: statusOf(failure, http.StatusUnprocessableEntity), notice: explain(failure)}
	}
	return &result{owner: r.owner(), status: statusOf(failure, http.StatusInternalServerError), notice: explain(failure)}
}

// repeat shows the result of a change that was made.
func (r *Request) repeat(first *result) error {
	r.repeated = true
	principal := r.Principal
	if first.owner == "" {
		principal = ""
	}
	return r.showNotice(first.address, first.notice+" The form was sent again, which changed nothing more.", principal)
}

// repeatsFarewell answers a form whose first submission has ended the sender's login, and reports whether it has.
func (r *Request) repeatsFarewell() bool {
	if r.parseForm(maxLoginBytes) != nil {
		return false
	}
	first := r.console.forms.await(r.HTTP.Context(), r.console.forms.identify(r.HTTP))
	return first != nil && first.owner == "" && r.repeat(first) == nil
}
