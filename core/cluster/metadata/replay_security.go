package metadata

import (
	"cmp"
	"fmt"

	"github.com/quorate/quorate/core/cluster/quota"
)

func (d *Delta) replayScramCredential(rec ScramCredentialRecord) error {
	if !rec.Mechanism.Known() {
		return fmt.Errorf("replay credential of user %q: unknown %s", rec.User, rec.Mechanism)
	}
	if !d.owned.users {
		d.next.users, d.owned.users = clone(d.next.users), true
	}
	user := d.next.users[rec.User]
	var stored storedCredential
	if rec.Credential != nil {
		stored = storedCredential{rec.Credential, cmp.Or(user[rec.Mechanism].life, new(byte))}
	}
	user[rec.Mechanism] = stored
	d.next.users[rec.User] = user
	if user == (scramUser{}) {
		delete(d.next.users, rec.User)
	}
	return nil
}

func (d *Delta) replayACL(rec ACLRecord) error {
	if err := rec.Binding.CheckTypes(); err != nil {
		return fmt.Errorf("replay ACL: %w", err)
	}
	if !d.owned.acls {
		d.next.acls, d.owned.acls = new(d.next.acls.Clone()), true
	}
	if rec.Remove {
		d.next.acls.Remove(rec.Binding)
	} else {
		d.next.acls.Add(rec.Binding)
	}
	return nil
}

func (d *Delta) replayClientQuota(rec ClientQuotaRecord) error {
	if rec.Entity == (quota.Entity{}) {
		return fmt.Errorf("replay quota %s: empty entity", rec.Kind)
	}
	if err := rec.Kind.Check(rec.Rate); err != nil && rec.Rate != 0 {
		return fmt.Errorf("replay quota of %s: %w", rec.Entity, err)
	}
	if !d.owned.quotas {
		d.next.quotas, d.owned.quotas = clone(d.next.quotas), true
	}
	rates := d.next.quotas[rec.Entity]
	rates[rec.Kind] = rec.Rate
	d.next.quotas[rec.Entity] = rates
	if rates == (quota.Rates{}) {
		delete(d.next.quotas, rec.Entity)
	}
	return nil
}
