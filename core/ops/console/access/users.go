package access

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// credentialsOf returns a user's credentials, of which an unknown user has none.
func credentialsOf(ctx context.Context, r *frame.Request, name string) ([]kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo, error) {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	req.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: name}}
	resp, err := req.RequestWith(ctx, r.Local())
	if err == nil {
		err = clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil || len(resp.Results) == 0 || resp.Results[0].ErrorCode == kerr.ResourceNotFound.Code {
		return nil, described("look up user "+name, err)
	}
	found := resp.Results[0]
	return found.CredentialInfos, described("look up user "+name, clienterror.ExplainCode(found.ErrorCode, found.ErrorMessage))
}

func alterCredentials(ctx context.Context, r *frame.Request, req *kmsg.AlterUserSCRAMCredentialsRequest) error {
	resp, err := req.RequestWith(ctx, r.Local())
	if err != nil {
		return err
	}
	for _, result := range resp.Results {
		err = cmp.Or(err, clienterror.ExplainCode(result.ErrorCode, result.ErrorMessage))
	}
	return err
}

func noSuchUser(name string) error {
	return frame.Errorf(http.StatusNotFound, "there is no user %q with a password", name)
}

// passwordForm creates a user, or changes a password. It never holds the password, so no page repeats it.
type passwordForm struct {
	Name, Action string
	New, Own     bool
}

func (f passwordForm) page(problem error) frame.Page {
	title := "Change the password of " + f.Name
	if f.New {
		title = "New user"
	}
	p := below("password", title, f, problem)
	p.Scripts = []string{"password.js"}
	return p
}

func newUser(ctx context.Context, r *frame.Request) error {
	return passwordForm{Name: strings.TrimPrefix(r.Value("name"), acl.UserPrefix), Action: r.Self(), New: true}.serve(ctx, r)
}

func changePassword(ctx context.Context, r *frame.Request) error {
	name := r.Name("user")
	return passwordForm{Name: name, Action: r.Self(), Own: r.LoggedInWithPassword(name)}.serve(ctx, r)
}

func (f passwordForm) serve(ctx context.Context, r *frame.Request) error {
	if err := r.Require(acl.Alter, acl.TheCluster); err != nil {
		return err
	}
	if !r.Confidential() {
		return frame.Errorf(http.StatusForbidden, "the password would cross the network unencrypted; set admin/tls on this node, open the console through localhost (a container's published port does not count), or use quorate user")
	}
	var facts []frame.Fact // a new user has none, and save refuses a name that is taken
	if !f.New {
		if err := checkUser(ctx, r, f.Name); err != nil {
			return err
		}
		facts = append(facts, userFact(r, f.Name))
	}
	if err := r.About(facts...); err != nil || !r.Submitted() {
		return r.Render(f.page(err))
	}
	if err := f.save(ctx, r); err != nil {
		return r.Render(f.page(err))
	}
	if f.New {
		return announceUser(ctx, r, f.Name)
	}
	notice := fmt.Sprintf("Changed the password of %s.", f.Name)
	if f.Own {
		return r.DoneWithoutLogin("access", "Your password was changed. Log in with the new one.", notice)
	}
	return r.Done("access", notice)
}

func checkUser(ctx context.Context, r *frame.Request, name string) error {
	has, err := credentialsOf(ctx, r, name)
	if err == nil && len(has) == 0 {
		return noSuchUser(name)
	}
	return err
}

// userFact identifies a user by its password. No Kafka request tells a user from a later one of the same name.
func userFact(r *frame.Request, name string) frame.Fact {
	img, _ := r.Metadata()
	return frame.Fact{
		Name: "user", Value: auth.Credentials(img.ScramCredential).Fingerprint(name),
		Otherwise: fmt.Sprintf("user %s has got a new password, or was deleted and created again,", name),
	}
}

// announceUser leads to the ACLs that a new user has from the start, where they can be removed.
func announceUser(ctx context.Context, r *frame.Request, name string) error {
	notice := fmt.Sprintf("Created user %s.", name)
	switch rules, err := grantsOf(ctx, r.Local(), name); {
	case err != nil:
		notice += fmt.Sprintf(" It may have earlier ACLs: %v.", err)
	case len(rules) > 0:
		notice += fmt.Sprintf(" That name already has %s; remove any that were meant for an earlier user.", frame.Plural(len(rules), "permission"))
		return r.Done(frame.Only("access/acls", acl.UserPrefix+name), notice)
	}
	return r.Done("access", notice)
}

func (f passwordForm) save(ctx context.Context, r *frame.Request) error {
	password := r.HTTP.PostForm.Get("new-password") // blanks are part of it
	switch {
	case f.Name == "":
		return invalid("the name is empty")
	case password == "":
		return invalid("the password is empty")
	case password != r.HTTP.PostForm.Get("repeated"):
		return invalid("the passwords differ")
	}
	if f.New {
		if err := checkNewUser(ctx, r, f.Name); err != nil {
			return err
		}
	}
	req, err := auth.PasswordRequest(f.Name, password)
	if err != nil {
		return err
	}
	return described("set the password of "+f.Name, alterCredentials(ctx, r, req))
}

func checkNewUser(ctx context.Context, r *frame.Request, name string) error {
	if err := acl.CheckUserName(name); err != nil {
		return invalid("the %w", err)
	}
	has, err := credentialsOf(ctx, r, name)
	if err == nil && len(has) > 0 {
		return frame.Errorf(http.StatusConflict, "user %q already exists; change its password in the list of users", name)
	}
	return err
}

func deleteUser(ctx context.Context, r *frame.Request) error {
	if err := r.Require(acl.Alter, acl.TheCluster); err != nil {
		return err
	}
	name := r.Name("user")
	has, err := credentialsOf(ctx, r, name)
	switch {
	case err != nil:
		return err
	case len(has) == 0:
		return noSuchUser(name)
	case r.Principal == acl.UserPrefix+name:
		return invalid("you are logged in as %s; log in as another administrator to delete this user", name)
	}
	c := frame.Confirmation{
		Title: "Delete user " + name + "?", Button: "Delete the user", Cancel: "access",
		Text: "The user can no longer log in, and its sessions in the console end. Its connections that have logged in with its password are closed. Its ACLs and quotas stay.",
	}
	// Denials stay, because removing one would open access to a certificate or a token of the same name.
	grants, err := grantsOf(ctx, r.Local(), name)
	if err != nil && r.Opted() {
		return err
	} else if err != nil {
		r.Missing("Permissions", err)
	}
	c.About = []frame.Fact{userFact(r, name), {Name: "grants", Value: slices.Sorted(slices.Values(inWords(grants))), Otherwise: "the user's permissions have changed"}}
	if len(grants) > 0 {
		c.Text += " A later user of this name would get these permissions:"
		c.Items = inWords(grants)
		c.Option = "Remove these permissions too. With allow.everyone.if.no.acl.found, a resource that loses its last rule is open to everyone."
	}
	if !r.Confirmed(c) {
		return r.Confirm(c)
	}
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, credential := range has {
		req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: name, Mechanism: credential.Mechanism})
	}
	if err := alterCredentials(ctx, r, req); err != nil {
		return clienterror.Of("delete user "+name, err)
	}
	notice := fmt.Sprintf("Deleted user %s.", name)
	if r.Opted() && len(grants) > 0 {
		if _, err := deleteACLs(ctx, r, grants); err != nil {
			return fmt.Errorf("user %s is deleted, but remove its permissions in the tab ACLs: %w", name, err)
		}
		notice += fmt.Sprintf(" Removed: %s.", strings.Join(inWords(grants), "; "))
	}
	return r.Done("access", notice)
}
