//go:build integration

package console

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/ops/console"
	"github.com/quorate/quorate/test/must"
)

// subject is a topic, a group, a user or a quota, or several of them, that a test has made under one name.
type subject struct {
	*cluster
	t    *testing.T
	name string
}

// form is a way to reach a button that changes something.
type form struct {
	route, template string
	// open makes the subject, and fills in the form.
	open           func(*browser, subject)
	button, notice string // NAME stands for the subject's name
	// meanwhile changes the subject while the form is open. The answer then has this status and text.
	meanwhile func(subject)
	status    int
	refusal   string
}

func (s subject) topic() {
	s.CreateTopic(s.t, s.name, 2)
	s.writeNumbered(s.t, s.name, 2, 4)
}

func (s subject) replaceTopic() {
	_, err := s.Admin.DeleteTopic(step(s.t), s.name)
	must.NoError(s.t, err)
	s.awaitTopic(s.t, s.name, false)
	s.Kafka.PurgeTopicsFromClient(s.name)
	s.topic()
}

func (s subject) setTopic(key, value string) {
	altered, err := s.Admin.AlterTopicConfigs(step(s.t), []kadm.AlterConfig{{Name: key, Value: &value}}, s.name)
	must.NoError(s.t, err, altered[0].Err)
	s.awaitMetadata(s.t)
}

func (s subject) group() {
	s.topic()
	s.commit(s.t, s.name, s.name, 1, 1)
}

func (s subject) moveGroup() { s.commit(s.t, s.name, s.name, 2, 1) }

// user also replaces a user of that name. The password stays the same.
func (s subject) user() {
	must.NoError(s.t, s.CreateUser(step(s.t), s.name))
	s.deleteUserAfterwards()
	s.awaitMetadata(s.t)
}

func (s subject) deleteUserAfterwards() {
	s.t.Cleanup(func() {
		for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
			_, _ = s.Admin.AlterUserSCRAMs(step(s.t), []kadm.DeleteSCRAM{{User: s.name, Mechanism: mechanism}}, nil) // it may be gone
		}
		everything := kadm.NewACLs().Allow("User:" + s.name).AllowHosts().Deny("User:" + s.name).DenyHosts().AnyResource().Operations()
		_, err := s.Admin.DeleteACLs(step(s.t), everything.ResourcePatternType(kadm.ACLPatternAny))
		must.NoError(s.t, err)
	})
}

func (s subject) rule(ops ...kadm.ACLOperation) *kadm.ACLBuilder {
	return kadm.NewACLs().Allow("User:" + s.name).AllowHosts("*").Topics(s.name).Operations(ops...).ResourcePatternType(kadm.ACLPatternLiteral)
}

func (s subject) allow(ops ...kadm.ACLOperation) {
	must.NoError(s.t, s.Allow(step(s.t), s.rule(ops...)))
	s.awaitMetadata(s.t)
}

func (s subject) quota(rate float64) {
	alter := func(op kadm.AlterClientQuotaOp) {
		op.Key = "producer_byte_rate"
		_, err := s.Admin.AlterClientQuotas(step(s.t), []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &s.name}}, Ops: []kadm.AlterClientQuotaOp{op}}})
		must.NoError(s.t, err)
	}
	alter(kadm.AlterClientQuotaOp{Value: rate})
	s.t.Cleanup(func() { alter(kadm.AlterClientQuotaOp{Remove: true}) })
	s.awaitMetadata(s.t)
}

func (b *browser) fillPassword(text string) {
	b.Fill("new-password", text)
	b.Fill("repeated", text)
}

const replaced = "was deleted and created again"

func topicForms() map[string]form {
	confirmed := func(page string) func(*browser, subject) {
		return func(b *browser, s subject) {
			s.topic()
			b.Go("topics/" + s.name + "/" + page)
			b.Fill("confirm", s.name)
		}
	}
	filled := func(page string, fields ...string) func(*browser, subject) {
		return func(b *browser, s subject) {
			s.topic()
			b.Go("topics/" + s.name + "/" + page)
			for pair := range slices.Chunk(fields, 2) {
				b.Fill(pair[0], pair[1])
			}
		}
	}
	return map[string]form{
		"create": {
			"/new-topic", "create", func(b *browser, s subject) {
				s.t.Cleanup(func() { _, _ = s.Admin.DeleteTopic(step(s.t), s.name) })
				b.Go("new-topic")
				b.Fill("name", s.name)
			}, "Create topic", "Created topic NAME", subject.topic, http.StatusUnprocessableEntity, "already exists",
		},
		"grow": {
			"/topics/{topic}/partitions", "grow", filled("partitions", "partitions", "5"), "Add partitions", "now has 5 partitions", func(s subject) {
				_, err := s.Admin.CreatePartitions(step(s.t), 1, s.name)
				must.NoError(s.t, err)
				s.awaitMetadata(s.t)
			}, http.StatusConflict, "has got more partitions",
		},
		"setting": {
			"/topics/{topic}/settings/{setting}", "setting", filled("settings/retention.ms", "value", "30 d"), "Save", "(7 d) to 2592000000",
			func(s subject) { s.setTopic("retention.ms", "-1") }, http.StatusConflict, "retention.ms has become -1",
		},
		"shorter-retention": {
			"/topics/{topic}/settings/{setting}", "confirm", func(b *browser, s subject) {
				filled("settings/retention.ms", "value", "3 d")(b, s)
				b.Follow("Save")
			}, "Change the setting", "(7 d) to 259200000", func(s subject) { s.setTopic("retention.ms", "-1") }, http.StatusConflict, "retention.ms has become -1",
		},
		"empty":  {"/topics/{topic}/empty", "confirm", confirmed("empty"), "Delete the records", "Emptied topic NAME.", subject.replaceTopic, http.StatusConflict, replaced},
		"delete": {"/topics/{topic}/delete", "confirm", confirmed("delete"), "Delete the topic", "Deleted topic NAME.", subject.replaceTopic, http.StatusConflict, replaced},
		"produce": {
			"/topics/{topic}/produce", "produce", filled("produce", "value", "once", "partition", "1"), "Write the record", "at offset 2 of partition 1.",
			subject.replaceTopic, http.StatusConflict, replaced,
		},
		"copy": {
			"/topics/{topic}/produce", "produce", filled("records/1/0/copy"), "Write the record", "at offset 2 of partition 1.",
			subject.replaceTopic, http.StatusConflict, replaced,
		},
		"resend": {
			"/topics/{topic}/records/{partition}/{offset}/resend", "resend", filled("records/1/0/resend"), "Send the record", "at offset 2 of partition 1.",
			subject.replaceTopic, http.StatusConflict, replaced,
		},
	}
}

func groupForms() map[string]form {
	at := func(page string) func(*browser, subject) {
		return func(b *browser, s subject) {
			s.group()
			b.Go("groups/" + s.name + "/" + page)
		}
	}
	const moved = "offsets have changed"
	return map[string]form{
		"reset":        {"/groups/{group}/reset", "reset", at("reset?to=%2B1"), "Reset 2 offsets", "Reset 2 offsets of group NAME.", subject.moveGroup, http.StatusConflict, moved},
		"delete-group": {"/groups/{group}/delete", "confirm", at("delete"), "Delete the group", "Deleted group NAME.", subject.moveGroup, http.StatusConflict, moved},
		"group-settings": {
			"/groups/{group}/settings", "group-settings", func(b *browser, s subject) {
				b.Go("groups/" + s.name + "/settings")
				b.Fill("share.delivery.count.limit", "3")
			}, "Save", "share.delivery.count.limit=3.", func(s subject) {
				visit(s.t, admin, "topics").Post("groups/"+s.name+"/settings", "share.delivery.count.limit", "4")
			}, http.StatusConflict, "settings have changed",
		},
	}
}

func accessForms() map[string]form {
	newRule := func(effect string) func(*browser, subject) {
		return func(b *browser, s subject) {
			s.user()
			must.NoError(s.t, s.Allow(step(s.t), kadm.NewACLs().Allow("User:"+s.name).Clusters().Operations(kadm.OpAlter)))
			s.awaitMetadata(s.t)
			*b = *visit(s.t, s.name, "access/acls/new")
			b.Fill("effect", effect)
			b.Fill("user", s.name)
			b.Fill("name", s.name)
			b.Click("[value=read]")
			if effect == "deny" {
				b.Follow("Add the rule")
			}
		}
	}
	// A new rule replaces nothing, so all that can change is its author's permission.
	revoke := func(s subject) {
		_, err := s.Admin.DeleteACLs(step(s.t), kadm.NewACLs().Allow("User:"+s.name).AllowHosts().Clusters().Operations().ResourcePatternType(kadm.ACLPatternAny))
		must.NoError(s.t, err)
		s.awaitMetadata(s.t)
	}
	quotaAt := func(page, rate string) func(*browser, subject) {
		return func(b *browser, s subject) {
			s.quota(1 << 20)
			b.Go("access/quotas?q=" + s.name)
			b.Follow(fmt.Sprintf(`tbody a[href^="access/quotas/%s"]`, page))
			if rate != "" {
				b.Fill("rate", rate)
			}
		}
	}
	raise := func(s subject) { s.quota(5 << 20) }
	return map[string]form{
		"new-user": {
			"/access/new-user", "password", func(b *browser, s subject) {
				s.deleteUserAfterwards()
				b.Go("access/new-user")
				b.Fill("name", s.name)
				b.Click("Generate a password")
			}, "Create the user", "Created user NAME.", subject.user, http.StatusConflict, "already exists",
		},
		"password": {
			"/access/users/{user}/password", "password", func(b *browser, s subject) {
				s.user()
				b.Go("access/users/" + s.name + "/password")
				b.fillPassword("another")
			}, "Change the password", "Changed the password of NAME.", subject.user, http.StatusConflict, replaced,
		},
		"delete-user": {
			"/access/users/{user}/delete", "confirm", func(b *browser, s subject) {
				s.user()
				b.Go("access/users/" + s.name + "/delete")
			}, "Delete the user", "Deleted user NAME.", subject.user, http.StatusConflict, replaced,
		},
		"allow": {"/access/acls/new", "add-acl", newRule("allow"), "Add the rule", "Added: ", revoke, http.StatusForbidden, "needs the permission"},
		"deny":  {"/access/acls/new", "confirm", newRule("deny"), "Add the rule", "Added: ", revoke, http.StatusForbidden, "needs the permission"},
		"remove-rule": {
			"/access/acls/remove", "confirm", func(b *browser, s subject) {
				s.deleteUserAfterwards()
				s.allow(kadm.OpRead, kadm.OpWrite)
				b.Go("access/acls?q=" + s.name)
				b.Follow(`a[href^="access/acls/remove"]`)
			}, "Remove the rule", "Removed: ", func(s subject) {
				_, err := s.Admin.DeleteACLs(step(s.t), s.rule(kadm.OpWrite))
				must.NoError(s.t, err)
				s.awaitMetadata(s.t)
			}, http.StatusConflict, "operations have changed",
		},
		"edit-quota":   {"/access/quotas/set", "set-quota", quotaAt("set", "2 MiB/s"), "Set the quota", "to 2 MiB/s.", raise, http.StatusConflict, "has become 5 MiB/s"},
		"remove-quota": {"/access/quotas/remove", "confirm", quotaAt("remove", ""), "Remove the quota", "Removed producer_byte_rate", raise, http.StatusConflict, "has become 5 MiB/s"},
		"replace-quota": {
			"/access/quotas/set", "confirm", func(b *browser, s subject) {
				s.quota(1 << 20)
				b.Go("access/quotas/set")
				b.Fill("user", s.name)
				b.Fill("rate", "2 MiB/s")
				b.Follow("Set the quota")
				b.Want("Replace this quota?", "1 MiB/s")
			}, "Set the quota", "to 2 MiB/s.", raise, http.StatusConflict, "has become 5 MiB/s",
		},
	}
}

func allForms() map[string]form {
	all := topicForms()
	maps.Copy(all, groupForms())
	maps.Copy(all, accessForms())
	return all
}

// TestEveryForm knows a form only if it is in allForms.
//
//test:gate
//test:long
func TestEveryFormIsListed(t *testing.T) {
	known := []string{"login", "layout"} // the forms for logging in and out, in submitLogins
	for _, f := range allForms() {
		known = append(known, "POST "+f.route, f.template)
	}
	found := slices.DeleteFunc(console.Routes(), func(route string) bool { return !strings.HasPrefix(route, "POST ") })
	sections := os.DirFS("../../core/ops/console")
	files, err := fs.Glob(sections, "*/templates/*.html")
	must.NoError(t, err)
	posted := regexp.MustCompile(`(?i)method=["']?post`)
	for _, file := range files {
		text, err := fs.ReadFile(sections, file)
		must.NoError(t, err)
		for _, definition := range strings.Split(string(text), `{{define "`)[1:] {
			name, body, _ := strings.Cut(definition, `"`)
			for i := range posted.FindAllString(body, -1) {
				if i > 0 && name != "login" {
					name += " has another form"
				}
				found = append(found, name)
			}
		}
	}
	for _, name := range found {
		if !slices.Contains(known, name) {
			t.Errorf("allForms lacks %q", name)
		}
	}
	for _, name := range known {
		if !slices.Contains(found, name) {
			t.Errorf("the console has no form %q", name)
		}
	}
}

// sendTwice submits the form of a button twice at once, and returns the text of the two pages that this leads to.
const sendTwice = `(what) => {
  const button = (` + find + `)(what);
  const send = async () => {
    const response = await fetch(button.form.action, { method: "POST", headers: { Accept: "text/html" }, body: new URLSearchParams(new FormData(button.form, button)) });
    return new DOMParser().parseFromString(await response.text(), "text/html").body.textContent;
  };
  return Promise.all([send(), send()]);
}`

// changesMade counts the changes that node 1 has logged.
func (c *cluster) changesMade(t *testing.T) int {
	t.Helper()
	log, err := c.Node(1).Log()
	must.NoError(t, err)
	return strings.Count(log, "change made in the console")
}

func (c *cluster) wantChanges(t *testing.T, want int) {
	t.Helper()
	must.NoError(t, lab.Await(step(t), "the change in the log", func(context.Context) (bool, string) { return c.changesMade(t) >= want, "fewer" }))
	equal(t, "changes in the log", c.changesMade(t), want)
}

// Each form is sent twice at once and then clicked, and in a second round sent after its subject has changed.
//
//test:long
func TestEveryForm(t *testing.T) {
	TestEveryFormIsListed(t)
	c, forms, tab := shared(t), allForms(), visit(t, admin, "topics")
	for _, name := range slices.Sorted(maps.Keys(forms)) {
		f := forms[name]
		open := func(t *testing.T, round string) (*browser, subject) {
			b, s := tab.In(t), subject{c, t, name + "-" + round}
			f.open(b, s)
			return b, s
		}
		t.Run(name+"/twice", func(t *testing.T) {
			b, s := open(t, "twice")
			notice, before := strings.ReplaceAll(f.notice, "NAME", s.name), c.changesMade(t)
			for _, page := range eval[[]string](b, sendTwice, f.button) {
				if !strings.Contains(page, notice) {
					t.Errorf("a response lacks %q: %s", notice, page)
				}
			}
			equal(t, "the status of a third submission", b.Follow(f.button), http.StatusOK)
			b.Want(notice, "sent again")
			c.wantChanges(t, before+1)
		})
		t.Run(name+"/changed", func(t *testing.T) {
			b, s := open(t, "changed")
			shown := s.state()
			f.meanwhile(s)
			changed, before := s.state(), c.changesMade(t)
			// No request shows that a user was replaced by one with the same password.
			if slices.Equal(changed, shown) && !strings.HasPrefix(f.route, "/access/users/") {
				t.Fatalf("the state does not show what has changed: %q", shown)
			}
			equal(t, "the status", b.Follow(f.button), f.status)
			b.Want(f.refusal)
			c.wantChanges(t, before)
			equal(t, "the subject after the refusal", s.state(), changed)
		})
	}
	t.Run("login", func(t *testing.T) { submitLogins(subject{c, t, "hasty"}) })
}

//test:long
func TestARecordCanBeSentAgainAfterAFailedLookup(t *testing.T) {
	s := subject{shared(t), t, "flicker"}
	s.CreateTopic(t, s.name, 1)
	s.user()
	s.allow(kadm.OpWrite)
	b := visit(t, s.name, "topics/flicker/produce")
	failOnce := func() {
		b.Fill("value", "kept")
		_, err := s.Admin.DeleteACLs(step(t), s.rule(kadm.OpWrite))
		must.NoError(t, err)
		s.awaitMetadata(t)
		equal(t, "the status of the failed lookup", b.Follow("Write the record"), http.StatusForbidden)
		s.allow(kadm.OpWrite)
	}
	failOnce()
	equal(t, "the status of the retry", b.Follow("Write the record"), http.StatusOK)
	b.Want("at offset 0 of partition 0")

	failOnce()
	s.replaceTopic()
	equal(t, "the status of a retry in another topic", b.Follow("Write the record"), http.StatusConflict)
	b.Want(replaced)
}

func submitLogins(s subject) {
	s.user()
	b := newBrowser(s.t, s.Root)
	b.Try("topics")
	b.Fill("#user", s.name)
	b.Fill("#password", password)
	eval[[]string](b, sendTwice, "form:has(#password) button")
	equal(s.t, "the status of a repeated login", b.Follow("form:has(#password) button"), http.StatusOK)
	eval[[]string](b, sendTwice, "Log out")
	equal(s.t, "the status of a repeated logout", b.Follow("Log out"), http.StatusUnauthorized)

	_, err := s.Admin.AlterUserSCRAMs(step(s.t), []kadm.DeleteSCRAM{{User: s.name, Mechanism: kadm.ScramSha256}}, nil)
	must.NoError(s.t, err)
	s.awaitMetadata(s.t)
	equal(s.t, "the status of a login after the user was deleted", b.LogIn(s.name, password), http.StatusUnauthorized)
}
