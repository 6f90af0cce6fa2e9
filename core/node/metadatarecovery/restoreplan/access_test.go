package restoreplan

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// secured returns a cluster from words: "bob:1" is a user and its password, "+bob" and "-bob" are ACLs on a topic, "+bob!"
// is one on the cluster, and "a=b" is a setting.
func secured(t *testing.T, founding string, index uint64, words string) *metadata.Image {
	records := []metadata.Record{metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel}, metadata.ClusterRecord{ID: "c", Founding: founding}}
	for word := range strings.FieldsSeq(words) {
		if name, value, is := strings.Cut(word, "="); is {
			records = append(records, metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: name, Value: &value})
			continue
		}
		if user, password, is := strings.Cut(word, ":"); is {
			key := bytes.Repeat([]byte(password), 32)
			credential := &metadata.ScramCredential{Salt: key, StoredKey: key, ServerKey: key, Iterations: 4096}
			records = append(records, metadata.ScramCredentialRecord{User: user, Mechanism: metadata.ScramSHA256, Credential: credential})
			continue
		}
		user, onCluster := strings.CutSuffix(word[1:], "!")
		b := acl.Binding{
			Pattern:   acl.Pattern{Type: acl.Topic, Kind: acl.Literal, Name: "orders"},
			Principal: acl.UserPrefix + user, Host: acl.Wildcard, Operation: acl.All, Permission: acl.Allow,
		}
		if onCluster {
			b.Pattern.Type, b.Pattern.Name = acl.Cluster, acl.TheCluster.Name
		}
		if word[0] == '-' {
			b.Permission = acl.Deny
		}
		records = append(records, metadata.ACLRecord{Binding: b})
	}
	return metadata.NewDelta(imageOf(t, records...)).Image(index, 1, consensus.Gate{})
}

func TestRemovedAccessStaysRemoved(t *testing.T) {
	const (
		before, after = "root:1 ann:1 bob:1 +ann +bob", "root:1 ann:2 new:1 +new -bob"
		lost          = "lost"
	)
	all, bob := acl.Rollback{All: true}, acl.Rollback{Users: []string{"bob"}}
	for name, tt := range map[string]struct {
		file, present, want string
		rollback            acl.Rollback
		refounded, newer    bool
		leftOut             int
	}{
		"nothing is named":             {file: before, present: after, want: after, leftOut: 7},
		"one user is named":            {file: before, present: after, rollback: bob, want: "root:1 ann:2 new:1 +new bob:1 +bob", leftOut: 4},
		"all are named":                {file: before, present: after, rollback: all, want: before},
		"a name with only ACLs":        {file: "+bob", present: "bob:2", rollback: bob, want: "bob:2 +bob", leftOut: 1},
		"denials return":               {file: "-bob -ann!", want: "-bob", leftOut: 1},
		"the metadata is lost":         {file: before + " super.users=User:ann", present: lost, want: before + " super.users=User:ann"},
		"the file is newer":            {file: after, present: before + " super.users=User:bob", newer: true, want: after},
		"after an earlier restore":     {file: before, present: after, refounded: true, want: after, leftOut: 7},
		"another cluster":              {file: before + " allow.everyone.if.no.acl.found=true", present: "root:2 -bob", refounded: true, want: before + " allow.everyone.if.no.acl.found=true"},
		"settings stay":                {file: "authorizer.enable=false super.users=User:bob", rollback: all, leftOut: 2},
		"a later super user":           {file: "bob:1", present: "root:1 ann:1", rollback: all, want: "bob:1 root:1", leftOut: 1},
		"a later administrator":        {file: "ann:1 -ann!", present: "ann:2 +ann!", rollback: all, want: "ann:2 +ann!", leftOut: 3},
		"an earlier administrator":     {file: "bob:1 +bob!", present: "root:1", rollback: all, want: "bob:1 +bob!"},
		"another cluster's super user": {file: "bob:1 super.users=User:gone", present: "root:1", refounded: true, want: "bob:1 root:1", leftOut: 2},
	} {
		t.Run(name, func(t *testing.T) {
			founding, index := "f-1", uint64(1)
			if tt.refounded {
				founding = "f-2"
			}
			if tt.newer {
				index = 9
			}
			a := Access{File: secured(t, "f-1", index, tt.file), Rollback: tt.rollback, Config: metadata.Static{"authorizer.enable": "true", "super.users": "User:root"}}
			if tt.present != lost {
				a.Present = secured(t, founding, 5, tt.present)
			}
			surveys := surveysOf(t, []int32{1, 2, 3}, a.Present)
			surveys[0].Defaults = a.Config
			plan, err := NewPlan(Input{File: a.File, Surveys: surveys, Rollback: tt.rollback})
			must.NoError(t, err)
			recovered, err := a.Recovered(a.File)
			must.NoError(t, err)
			for _, img := range []*metadata.Image{plan.Image, recovered} {
				if wrong := changes(secured(t, "", 0, tt.want), img); len(wrong) > 0 {
					t.Errorf("the result differs from %q: %v", tt.want, wrong)
				}
			}
			if got := plan.Report(1).LeftOut; len(got) != tt.leftOut || !slices.Equal(got, a.LeftOut(recovered)) {
				t.Errorf("the restore leaves out %v, and the recovery %v; want %d entries", got, a.LeftOut(recovered), tt.leftOut)
			}
		})
	}
}

// The lost nodes never report their files again, so the archive's values would last.
func TestRecoveryKeepsTheAgreedSuperUsers(t *testing.T) {
	a := Access{
		File:    agreedOn(t, secured(t, "f-1", 1, ""), metadata.Static{"authorizer.enable": "true", "super.users": "User:gone"}),
		Present: agreedOn(t, secured(t, "f-1", 2, ""), metadata.Static{"authorizer.enable": "true", "super.users": "User:root"}),
	}
	img, err := a.Recovered(a.File)
	must.NoError(t, err)
	if agreed, _ := img.Agree(true); agreed["super.users"] != "User:root" || img.Agreed()["super.users"] != "User:root" {
		t.Errorf("the recovered cluster has %v, and then agrees on %v", img.Agreed(), agreed)
	}
}
