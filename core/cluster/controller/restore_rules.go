package controller

import (
	"cmp"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// addAll adds the users, ACLs, quotas and settings that do not exist, and returns why it could not for some. A refused ACL is an
// error, because the grants after a denial would allow too much without it.
func (d restoreDecider) addAll(groups [][]byte, dryRun bool) (refused []string, _ error) {
	for _, encoded := range groups {
		records, err := metadata.DecodeRecords(encoded)
		if err != nil {
			return nil, invalidRequest(err)
		}
		if records = slices.DeleteFunc(records, d.img.Defines); len(records) == 0 {
			continue
		}
		var what string
		switch first := records[0].(type) {
		case metadata.ScramCredentialRecord:
			what, err = "user "+first.User, d.addUser(first.User, records, dryRun)
		case metadata.ClientQuotaRecord:
			what, err = "quota of "+first.Entity.String(), d.addQuota(first, dryRun)
		case metadata.ConfigRecord:
			what, err = "settings of "+cmp.Or(first.Resource.Name, "all brokers"), d.addSettings(first.Resource, records, dryRun)
		case metadata.ACLRecord:
			if err := d.addACL(first.Binding, dryRun); err != nil {
				return nil, protocol.Errorf(protocol.InvalidRequest, "ACL %v: %s", first.Binding, refusalText(err))
			}
		default:
			return nil, invalidRequest(errNotRestorable)
		}
		if err != nil {
			refused = append(refused, what+": "+refusalText(err))
		}
	}
	return refused, nil
}

var errNotRestorable = errors.New("a restore cannot add such a record")

func (d restoreDecider) addUser(user string, records []metadata.Record, dryRun bool) error {
	var all userChange
	for _, each := range records {
		rec, _ := each.(metadata.ScramCredentialRecord)
		c := rec.Credential
		if rec.User != user || c == nil || len(c.StoredKey) != len(c.ServerKey) {
			return errNotRestorable
		}
		// The keys have the size of a salted password, so the checks of a new password apply.
		_, err := credentialUpdate(kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: user, Mechanism: int8(rec.Mechanism), Iterations: c.Iterations, Salt: c.Salt, SaltedPassword: c.StoredKey,
		})
		all.add(rec, err)
	}
	if dryRun {
		return all.err
	}
	return d.security.changeUser(user, &all)
}

// addACL also takes a denial that looks mistyped here. It was in force where the backup was made.
func (d restoreDecider) addACL(b acl.Binding, dryRun bool) error {
	if err := b.Check(); err != nil {
		return err
	}
	if d.draft.delta.ACLs().Len() >= maxSecurityEntries {
		return errTooMany("ACLs")
	}
	if dryRun {
		return nil
	}
	return d.draft.stage(metadata.ACLRecord{Binding: b})
}

func (d restoreDecider) addQuota(rec metadata.ClientQuotaRecord, dryRun bool) error {
	// A record that the draft cannot replay would break the whole round.
	if err := cmp.Or(rec.Kind.Check(rec.Rate), metadata.NewDelta(metadata.Empty()).ReplayAll([]metadata.Record{rec})); err != nil {
		return err
	}
	if len(d.draft.delta.Quotas()) >= maxSecurityEntries {
		return errTooMany("quota entities")
	}
	if dryRun {
		return nil
	}
	return d.draft.stage(rec)
}

func (d restoreDecider) addSettings(resource metadata.ConfigResource, records []metadata.Record, dryRun bool) error {
	var changes []change
	for _, each := range records {
		rec, _ := each.(metadata.ConfigRecord)
		if rec.Resource != resource || resource.Type == metadata.TopicResource {
			return errNotRestorable
		}
		changes = append(changes, change{name: rec.Name, value: rec.Value})
	}
	return d.settings.alterConfig(resource, changes, map[metadata.ConfigResource]bool{}, dryRun)
}
