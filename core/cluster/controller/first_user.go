package controller

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// firstUserTag is the tagged field of an AlterUserScramCredentials request that applies only while there is no user.
const firstUserTag = 10060

// AskForFirstUser makes the controller refuse req with DUPLICATE_RESOURCE if the cluster has, or has had, a user.
func AskForFirstUser(req *kmsg.AlterUserSCRAMCredentialsRequest) {
	req.UnknownTags.Set(firstUserTag, []byte{})
}

// checkFirstUser lets only one of several brokers create the first user. Each chooses its own salt, so a second would
// fail the logins that are under way, or undo a change of the password.
func (d *securityDecider) checkFirstUser(req *kmsg.AlterUserSCRAMCredentialsRequest) error {
	asked := false
	req.UnknownTags.Each(func(tag uint32, _ []byte) { asked = asked || tag == firstUserTag })
	if asked && !d.draft.delta.TakesFirstUser() {
		return protocol.Errorf(protocol.DuplicateResource, "the cluster has a user, or has had one")
	}
	return nil
}
