package main

import (
	"syscall"
	"testing"

	"github.com/quorate/quorate/cmd/internal/cli"
)

func TestACLsApplyToEveryoneNamed(t *testing.T) {
	s := newSession(t, "authorizer.enable=true", "super.users=User:ANONYMOUS")
	s.ok(`^PERM.*\n(deny .*\n){6}$`, "acl add --deny --operation all --topic t --user bob --user User:carol --user CN=a,O=b --host ::1 --host 0:0:0:0:0:0:0:2")
	if s.stderr != "" {
		t.Errorf("got %q on standard error", s.stderr)
	}
	for _, user := range []string{"bob", "carol", "CN=a,O=b"} {
		for _, host := range []string{"::1", "::2"} {
			s.ok(`\nby the rule: deny all`, "acl explain --operation read --topic t --user "+user+" --host "+host)
		}
	}
	s.fails(cli.ExitUsage, "a single --user", "acl explain --operation read --topic t --user bob --user carol")
	s.fails(cli.ExitUsage, "--user is empty", "acl remove --user bob --user", "")
	s.ok(`^PERM.*\n(deny .*\n){2}$`, "acl remove --user bob --user carol --host ::1")
	s.ok(`^PERM.*\n(deny .*\n){4}$`, "acl remove --topic t")

	for _, user := range []string{"user:bob", "bo*", "alice,bob", "bob ", "CN=a, O=b"} {
		s.fails(cli.ExitFailure, "INVALID_REQUEST", "acl add --deny --operation all --topic t --user", user)
		s.fails(cli.ExitFailure, "INVALID_REQUEST", "quota set producer_byte_rate=1MB --user", user)
		s.ok("allow", "acl add --operation read --topic t --user", user)
		s.warned("it is taken as typed")
		s.ok("allow", "acl remove --user", user)
	}
	s.fails(cli.ExitUsage, "no topic can match", "acl add --deny --user bob --operation all --topic t --topic", "a b")
	s.ok("allow", "acl add --user bob --operation all --topic", "a b")
	s.warned("no topic can match")
	s.ok("allow", "acl remove --topic", "a b")
	s.ok(`^PERM.*\n$`, "acl list")

	s.ok("deny", "acl add --deny --user bob --operation read --group a,b")
	s.warned(`group "a,b" is taken as one exact name`)
	s.ok("deny", "acl add --deny --user ANONYMOUS --operation read --topic t")
	s.warned("is in super.users")

	s.fails(cli.ExitUsage, "--user is given more than once", "quota set producer_byte_rate=1MB --user bob --user carol")
	s.fails(cli.ExitUsage, "has no name", "quota set producer_byte_rate=1MB --user User: --client-id app")
	s.ok("set the quotas", "quota set producer_byte_rate=1MB --client-id a,b")
	s.warned(`client id "a,b" is taken as one exact name`)
	s.ok("", "user create alice,bob --generate")
	s.warned("is a list")
	s.fails(cli.ExitUsage, "--user and --login name different users", "topic list --user a --login b")
}

func TestGeneratedPasswordIsNeverLost(t *testing.T) {
	s := newSession(t)
	s.stdout = writerFunc(func([]byte) error { return syscall.ENOSPC })
	s.fails(cli.ExitFailure, "no space left on device; nothing was changed", "user create alice --generate")
	s.ok(`^NAME MECHANISMS\n$`, "user list")
}
