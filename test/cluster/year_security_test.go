//go:build integration && linux

package cluster

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
)

const (
	adminUser    = "admin"
	shopUser     = "shop"     // runs the workloads
	strangerUser = "stranger" // may log in, and nothing else
)

func (y *year) createUsers(ctx context.Context) {
	for _, user := range []string{shopUser, strangerUser} {
		y.quorate(ctx, "user create %s --new-password-file %s", user, y.keys.passwordFile(user))
	}
	y.quorate(ctx, "acl add --user %s --operation read --topic * --group *", shopUser)
	y.quorate(ctx, "acl add --user %s --operation write --topic * --transactional-id *", shopUser)
}

// wantStrangerRefused checks that every node knows the users and applies the ACLs.
func (y *year) wantStrangerRefused(ctx context.Context) {
	client, err := lab.ClientWith(y.keys.application(strangerUser).login(), y.c.Bootstrap()...)
	y.must(err)
	defer client.Close()
	for i, broker := range client.SeedBrokers() {
		resp, err := broker.RetriableRequest(ctx, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(inSyncTopic)}}})
		y.must(err)
		if code := resp.(*kmsg.MetadataResponse).Topics[0].ErrorCode; code != kerr.TopicAuthorizationFailed.Code {
			y.t.Fatalf("node %d answers a user without permissions with code %d", y.c.Nodes()[i].ID, code)
		}
	}
}

// renewCertificates replaces the authority and every certificate, as certificates.md describes.
func (y *year) renewCertificates(ctx context.Context) {
	old := y.keys.authority
	y.keys.newAuthority()
	y.awaitRenewal(ctx, func() { y.keys.trust(old, y.keys.authority) })
	y.awaitRenewal(ctx, func() {
		for _, n := range y.c.Nodes() {
			y.keys.issue(n.ID, y.c.Hosts[n.ID])
		}
	})
	y.awaitRenewal(ctx, func() { y.keys.trust(y.keys.authority) })
}

// awaitRenewal changes files, and waits until every node has logged that.
func (y *year) awaitRenewal(ctx context.Context, change func()) {
	before := map[*lab.Node]int{}
	for _, n := range y.c.Nodes() {
		before[n] = renewals(y.t, n, "cluster/tls")
	}
	change()
	y.await(ctx, "the renewal", func() error {
		for n, count := range before {
			if renewals(y.t, n, "cluster/tls") == count {
				return fmt.Errorf("none in the log of node %d", n.ID)
			}
		}
		return nil
	})
}
