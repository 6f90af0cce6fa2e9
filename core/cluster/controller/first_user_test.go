package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

func TestTheFirstUserIsCreatedOnce(t *testing.T) {
	r := emptyRound(t)
	for _, tt := range []struct {
		salt string
		want protocol.ErrorCode
	}{{"first", protocol.None}, {"second", protocol.DuplicateResource}} {
		req := &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []upsertion{password("admin", 4096)}}
		req.Upsertions[0].Salt = []byte(tt.salt)
		AskForFirstUser(req)
		sealed, err := seal(req) // as from another broker
		must.NoError(t, err)
		_, forwarded, err := unseal(sealed.RequestData)
		must.NoError(t, err)
		resp := r.security.alterScramCredentials(forwarded.(*kmsg.AlterUserSCRAMCredentialsRequest))
		stored, _ := r.security.draft.delta.ScramCredential("admin", metadata.ScramSHA256)
		if got := code(resp.Results[0].ErrorCode); got != tt.want || string(stored.Salt) != "first" {
			t.Errorf("the %s broker got %v, and the salt is %q; want %v and the first salt", tt.salt, got, stored.Salt, tt.want)
		}
	}
	if got := upsert(r, password("admin", 4096)); got != protocol.None {
		t.Errorf("a change of the password got %v", got)
	}
}

func TestADeletedFirstUserStaysDeleted(t *testing.T) {
	r := emptyRound(t)
	create := func() protocol.ErrorCode {
		req := &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []upsertion{password("admin", 4096)}}
		AskForFirstUser(req)
		return code(r.security.alterScramCredentials(req).Results[0].ErrorCode)
	}
	first := create()
	r.security.alterScramCredentials(&kmsg.AlterUserSCRAMCredentialsRequest{
		Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "admin", Mechanism: int8(metadata.ScramSHA256)}},
	})
	if again := create(); first != protocol.None || again != protocol.DuplicateResource || r.security.draft.delta.ScramUserCount() > 0 {
		t.Errorf("got %v, and %v after the deletion; want the second refused", first, again)
	}
	if got := upsert(r, password("admin", 4096)); got != protocol.None {
		t.Errorf("creating the user on purpose got %v", got)
	}
}
