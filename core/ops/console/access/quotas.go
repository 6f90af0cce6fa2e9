package access

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/parse"
)

// quotaForm sets one quota. Its fields user and client are names, and user-is and client-is say whether they count.
type quotaForm struct {
	url.Values
	Action string
}

// Kinds returns the quotas.
func (quotaForm) Kinds() []quota.Kind {
	return []quota.Kind{quota.Produce, quota.Fetch, quota.Request, quota.Mutation}
}

// quotaPart is the fields for the user or for the client id.
type quotaPart struct{ Field, Title, Is, Name string }

// Parts returns the fields that say whom the quota is for.
func (f quotaForm) Parts() []quotaPart {
	return []quotaPart{{"user", "User", f.Get("user-is"), f.Get("user")}, {"client", "Client id", f.Get("client-is"), f.Get("client")}}
}

// EditURL leads to the form with this quota in it.
func (l limit) EditURL() string {
	return frame.Query("access/quotas/set", "user-is", l.User.is(), "user", l.User.Name, "client-is", l.Client.is(), "client", l.Client.Name,
		"quota", l.Key)
}

// RemoveURL leads to the confirmation.
func (l limit) RemoveURL() string {
	return strings.Replace(l.EditURL(), "/set", "/remove", 1)
}

func (p entityPart) is() string {
	switch {
	case p.Named:
		return "named"
	case p.Default:
		return "default"
	}
	return "any"
}

// subject takes the names as they are, because a stored one may have blanks around it.
func (f quotaForm) subject() (e quota.Entity, kind quota.Kind, err error) {
	for i, p := range f.Parts() {
		entityType := [...]string{quota.UserType, quota.ClientIDType}[i]
		switch {
		case p.Is == "named" && p.Name == "" && p.Field == "user": // as the form begins
		case p.Is == "named", p.Is != "default" && p.Name != "":
			err = e.Set(entityType, &p.Name)
		case p.Name != "":
			err = fmt.Errorf("the %s has a name, but is set to default; clear the name, or choose Named", strings.ToLower(p.Title))
		case p.Is == "default":
			err = e.Set(entityType, nil)
		}
		if err != nil {
			return e, kind, invalid("%w", err)
		}
	}
	if e == (quota.Entity{}) {
		return e, kind, invalid("a quota needs a user or a client id; type a name, or choose Default for one of them")
	}
	if kind, err = quota.ParseKind(f.Get("quota")); err != nil {
		return e, kind, invalid("%w", err)
	}
	return e, kind, nil
}

func alterQuota(ctx context.Context, r *frame.Request, e quota.Entity, op kmsg.AlterClientQuotasRequestEntryOp) error {
	entry := kmsg.AlterClientQuotasRequestEntry{Ops: []kmsg.AlterClientQuotasRequestEntryOp{op}}
	for entityType, name := range e.Parts {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: entityType, Name: name})
	}
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.Entries = append(req.Entries, entry)
	resp, err := req.RequestWith(ctx, r.Local())
	if err == nil {
		for _, result := range resp.Entries {
			err = cmp.Or(err, clienterror.ExplainCode(result.ErrorCode, result.ErrorMessage))
		}
	}
	return described("change the quota", err)
}

// storedQuota is the present value of a quota.
type storedQuota struct {
	entity quota.Entity
	kind   quota.Kind
	limit  // zero unless it exists
	exists bool
}

func (q storedQuota) String() string { return fmt.Sprintf("%s of %s", q.kind, q.entity) }

func (q storedQuota) fact(name string) frame.Fact {
	f := frame.Fact{Name: name, Value: []any{q.String(), q.exists, q.Rate}, Otherwise: fmt.Sprintf("%s was removed", q)}
	if q.exists {
		f.Otherwise = fmt.Sprintf("%s has become %s", q, q.Shown())
	}
	return f
}

// lookUp returns the quota that the form names.
func (f quotaForm) lookUp(ctx context.Context, r *frame.Request) (q storedQuota, err error) {
	if q.entity, q.kind, err = f.subject(); err != nil {
		return q, err
	}
	var user, client entityPart
	for entityType, name := range q.entity.Parts {
		if entityType == quota.UserType {
			user = partNamed(name)
		} else {
			client = partNamed(name)
		}
	}
	all, err := askQuotas(ctx, r) // whoever may alter quotas may describe them
	at := slices.IndexFunc(all, func(l limit) bool { return l.User == user && l.Client == client && l.Key == q.kind.String() })
	if at >= 0 {
		q.limit, q.exists = all[at], true
	}
	return q, err
}

// setQuota shows its form, and takes it. The address may name a quota, whose value the form then begins with.
func setQuota(ctx context.Context, r *frame.Request) error {
	if err := r.Require(acl.AlterConfigs, acl.TheCluster); err != nil {
		return err
	}
	f := quotaForm{r.HTTP.URL.Query(), r.Self()}
	show := func(problem error) error { return r.Render(below("set-quota", "Set a quota", f, problem)) }
	var edited storedQuota
	var facts []frame.Fact
	if _, _, err := f.subject(); err == nil {
		if edited, err = f.lookUp(ctx, r); err != nil {
			return err
		}
		facts = append(facts, edited.fact("edited"))
	}
	if edited.exists && !f.Has("rate") {
		f.Set("rate", strconv.FormatFloat(edited.Rate, 'f', -1, 64))
	}
	if r.Submitted() {
		f.Values = r.HTTP.PostForm
	}
	if err := r.About(facts...); err != nil || !r.Submitted() {
		return show(err)
	}
	old, rate, err := f.read(ctx, r)
	if err != nil {
		return show(err)
	}
	shown := limit{Key: old.kind.String(), Rate: rate}.Shown()
	replaced := old.fact("replaced")
	if c, needed := f.confirmation(old, edited, shown); needed || r.Changed(replaced) {
		c.About = append([]frame.Fact{replaced}, facts...)
		if !r.Confirmed(c) {
			return r.Confirm(c)
		}
	}
	if err := alterQuota(ctx, r, old.entity, kmsg.AlterClientQuotasRequestEntryOp{Key: old.kind.String(), Value: rate}); err != nil {
		return show(err)
	}
	return r.Done("access/quotas", fmt.Sprintf("Set %s to %s.%s", old, shown, remarkOnUser(ctx, r, old.entity.User.Value)))
}

// read checks a submitted form, and returns the quota that it would replace.
func (f quotaForm) read(ctx context.Context, r *frame.Request) (old storedQuota, rate float64, err error) {
	if old, err = f.lookUp(ctx, r); err != nil {
		return old, 0, err
	}
	if err := acl.CheckUserName(old.entity.User.Value); err != nil {
		return old, 0, invalid("the %w", err)
	}
	if rate, err = old.kind.ParseRate(f.Get("rate")); err != nil {
		return old, 0, invalid("%w", err)
	}
	return old, rate, nil
}

// confirmation asks before a value is replaced that the form has not shown, and about a client id that looks mistyped.
func (f quotaForm) confirmation(old, edited storedQuota, rate string) (c frame.Confirmation, needed bool) {
	fields := url.Values{}
	for _, name := range []string{"user-is", "user", "client-is", "client", "quota", "rate"} {
		fields.Set(name, f.Get(name))
	}
	c = frame.Confirmation{Button: "Set the quota", Cancel: "access/quotas/set?" + fields.Encode()}
	switch id := f.Get("client"); {
	case old.exists && old != edited:
		c.Title, c.Text = "Replace this quota?", fmt.Sprintf("This sets it to %s. It is now:", rate)
		c.Items = []string{fmt.Sprintf("%s: %s", old, old.Shown())}
	case strings.ContainsAny(id, ",*") || parse.Clean(id) != id:
		c.Title, c.Items = "Use this exact client id?", []string{strconv.Quote(id)}
		c.Text = "It is taken as one exact name, including its commas, stars, quotes and spaces. The quota applies only to clients that send:"
	default: // the quota that an earlier question has shown may have been removed
		c.Title, c.Text = "Set this quota?", fmt.Sprintf("This sets %s to %s.", old, rate)
		return c, false
	}
	return c, true
}

func removeQuota(ctx context.Context, r *frame.Request) error {
	if err := r.Require(acl.AlterConfigs, acl.TheCluster); err != nil {
		return err
	}
	q, err := quotaForm{Values: r.HTTP.URL.Query()}.lookUp(ctx, r)
	if err != nil {
		return err
	}
	if !q.exists {
		return frame.Errorf(http.StatusNotFound, "there is no %s; it may have been removed already", q)
	}
	c := frame.Confirmation{
		Title: "Remove this quota?", Button: "Remove the quota", Cancel: "access/quotas", Items: []string{fmt.Sprintf("%s: %s", q, q.Shown())},
		Text: "A more general quota then applies, or none. It removes:", About: []frame.Fact{q.fact("removed")},
	}
	if !r.Confirmed(c) {
		return r.Confirm(c)
	}
	if err := alterQuota(ctx, r, q.entity, kmsg.AlterClientQuotasRequestEntryOp{Key: q.kind.String(), Remove: true}); err != nil {
		return err
	}
	return r.Done("access/quotas", fmt.Sprintf("Removed %s.", q))
}
