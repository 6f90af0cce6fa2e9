package controller

import (
	"cmp"
	"slices"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

const (
	// The range of iterations is Kafka's.
	minScramIterations = 4096
	maxScramIterations = 16384

	maxUserBytes = 1000
	maxSaltBytes = 1024
)

// userChange collects one request's changes to one user.
type userChange struct {
	mechanisms []metadata.ScramMechanism
	records    []metadata.Record
	err        error // the first error
}

func (c *userChange) add(rec metadata.ScramCredentialRecord, err error) {
	if slices.Contains(c.mechanisms, rec.Mechanism) {
		err = protocol.Errorf(protocol.DuplicateResource, "the request changes the user's %s credential twice", rec.Mechanism)
	}
	if c.err = cmp.Or(c.err, err); c.err == nil {
		c.mechanisms, c.records = append(c.mechanisms, rec.Mechanism), append(c.records, rec)
	}
}

// alterScramCredentials answers AlterUserScramCredentials (key 51, KIP-554) with one result for
// each user. A user's changes apply together or not at all.
func (d *securityDecider) alterScramCredentials(req *kmsg.AlterUserSCRAMCredentialsRequest) *kmsg.AlterUserSCRAMCredentialsResponse {
	resp := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
	changes := map[string]*userChange{}
	changeOf := func(user string) *userChange {
		if changes[user] == nil {
			changes[user] = &userChange{}
			resp.Results = append(resp.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: user})
		}
		return changes[user]
	}
	for _, del := range req.Deletions {
		changeOf(del.Name).add(d.credentialRemoval(del))
	}
	for _, u := range req.Upsertions {
		changeOf(u.Name).add(credentialUpdate(u))
	}
	refusal := d.checkFirstUser(req)
	for i := range resp.Results {
		out := &resp.Results[i]
		changes[out.User].err = cmp.Or(refusal, changes[out.User].err)
		out.ErrorCode, out.ErrorMessage = result(d.changeUser(out.User, changes[out.User]))
	}
	return resp
}

func (d *securityDecider) changeUser(user string, c *userChange) error {
	exists := slices.ContainsFunc(metadata.ScramMechanisms[:], func(m metadata.ScramMechanism) bool {
		_, ok := d.draft.delta.ScramCredential(user, m)
		return ok
	})
	switch {
	case c.err != nil:
		return c.err
	case !exists && d.draft.delta.ScramUserCount() >= maxSecurityEntries:
		return errTooMany("users")
	}
	if err := d.draft.stage(c.records...); err != nil || d.draft.delta.ScramUserCount() > 0 {
		return err
	}
	return d.draft.stage(metadata.LastUserDeletedRecord())
}

func (d *securityDecider) credentialRemoval(del kmsg.AlterUserSCRAMCredentialsRequestDeletion) (metadata.ScramCredentialRecord, error) {
	rec, err := credentialRecord(del.Name, del.Mechanism)
	if _, ok := d.draft.delta.ScramCredential(rec.User, rec.Mechanism); err == nil && !ok {
		err = protocol.Errorf(protocol.ResourceNotFound, "user %q has no %s credential", rec.User, rec.Mechanism)
	}
	return rec, err
}

func credentialUpdate(u kmsg.AlterUserSCRAMCredentialsRequestUpsertion) (metadata.ScramCredentialRecord, error) {
	rec, err := credentialRecord(u.Name, u.Mechanism)
	if err != nil {
		return rec, err
	}
	switch size := rec.Mechanism.Hash()().Size(); {
	case u.Iterations < minScramIterations || u.Iterations > maxScramIterations:
		return rec, protocol.Errorf(protocol.UnacceptableCredential, "%d iterations: use %d to %d", u.Iterations, minScramIterations, maxScramIterations)
	case len(u.Salt) == 0 || len(u.Salt) > maxSaltBytes:
		return rec, protocol.Errorf(protocol.UnacceptableCredential, "the salt must be 1 to %d bytes", maxSaltBytes)
	case len(u.SaltedPassword) != size:
		return rec, protocol.Errorf(protocol.UnacceptableCredential, "a salted password for %s must be %d bytes", rec.Mechanism, size)
	}
	rec.Credential = new(metadata.NewScramCredential(rec.Mechanism, u.Salt, u.SaltedPassword, u.Iterations))
	return rec, nil
}

func credentialRecord(user string, mechanism int8) (metadata.ScramCredentialRecord, error) {
	rec := metadata.ScramCredentialRecord{User: user, Mechanism: metadata.ScramMechanism(mechanism)}
	switch {
	case user == "" || len(user) > maxUserBytes || !utf8.ValidString(user):
		return rec, protocol.Errorf(protocol.UnacceptableCredential, "a user's name must be 1 to %d bytes of UTF-8", maxUserBytes)
	case !rec.Mechanism.Known():
		return rec, protocol.Errorf(protocol.UnsupportedSASLMechanism, "unknown %s: use %s or %s", rec.Mechanism, metadata.ScramSHA256, metadata.ScramSHA512)
	}
	return rec, nil
}
