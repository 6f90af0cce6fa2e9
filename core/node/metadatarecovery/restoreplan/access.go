package restoreplan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// Access decides who may use a cluster after its metadata has been replaced with a file's: the users, the ACLs, and the
// settings that decide access.
//
// If the file is an earlier state of the cluster, they all stay as they are, except that the file's denials return. The
// file wins if the present metadata is lost, is no later, or belongs to another cluster.
type Access struct {
	File, Present *metadata.Image // Present is nil if it is lost
	Rollback      acl.Rollback
	// Config holds the cluster settings in a node's config file.
	Config metadata.Static
}

// isForeign reports whether the present metadata belongs to another cluster with the same id.
func (a Access) isForeign() bool { return a.Present != nil && !a.Present.MayShareHistory(a.File) }

// fileIsNewest reports whether the present metadata can have no decision that the file lacks.
func (a Access) fileIsNewest() bool {
	return a.Present == nil || !a.isForeign() && !a.Present.IsLaterThan(a.File)
}

// Recovered returns img, which was made from the file, with the chosen access and with what the config files have last
// agreed on.
func (a Access) Recovered(img *metadata.Image) (*metadata.Image, error) {
	d := metadata.NewDelta(img)
	if !a.fileIsNewest() {
		if err := d.ReplayAll(replacement(filesOf(img), filesOf(a.Present))); err != nil {
			return nil, err
		}
	}
	return a.applyTo(d.Snapshot())
}

// applyTo returns img with the chosen access instead of its own.
func (a Access) applyTo(img *metadata.Image) (*metadata.Image, error) {
	with := func(records []metadata.Record) (*metadata.Image, error) {
		d := metadata.NewDelta(img)
		err := d.ReplayAll(replacement(accessOf(img), records))
		return d.Snapshot(), err
	}
	if a.fileIsNewest() {
		return with(accessOf(a.File))
	}
	records := a.merge()
	merged, err := with(records)
	if err != nil {
		return nil, err
	}
	administrators := a.administrators(a.Present)
	if len(administrators) == 0 || len(a.administrators(merged)) > 0 {
		return merged, nil
	}
	// No user could log in and mend this, so the present administrators keep what makes them that.
	protected := func(rec metadata.Record) bool {
		switch rec := rec.(type) {
		case metadata.ScramCredentialRecord:
			return slices.Contains(administrators, rec.User)
		case metadata.ACLRecord:
			return rec.Binding.Pattern.Type == acl.Cluster
		}
		return true // a setting
	}
	return with(append(slices.DeleteFunc(records, protected), where(accessOf(a.Present), protected)...))
}

// merge returns the records that are taken from the present metadata, followed by those from the file.
func (a Access) merge() []metadata.Record {
	foreign := a.isForeign()
	rollback := acl.Rollback{All: a.Rollback.All || foreign, Users: a.Rollback.Users}
	stays := func(rec metadata.Record) bool {
		switch rec := rec.(type) {
		case metadata.ScramCredentialRecord:
			replaced := rollback.Covers(acl.UserPrefix+rec.User) && a.File.Defines(rec)
			return !rollback.All && !replaced
		case metadata.ACLRecord:
			// A named user keeps its later grants. Without them, allow.everyone.if.no.acl.found could open a topic to all.
			return !rollback.All && (rec.Binding.Permission == acl.Allow || !rollback.Covers(rec.Binding.Principal))
		}
		return true // a setting, which can be changed once the cluster runs
	}
	returns := func(rec metadata.Record) bool {
		switch rec := rec.(type) {
		case metadata.ScramCredentialRecord:
			return rollback.Covers(acl.UserPrefix + rec.User)
		case metadata.ACLRecord:
			// A denial on the cluster could lock out an administrator who has a token or a certificate.
			harmless := rec.Binding.Permission == acl.Deny && rec.Binding.Pattern.Type != acl.Cluster
			return harmless || rollback.Covers(rec.Binding.Principal)
		}
		return foreign
	}
	return append(where(accessOf(a.Present), stays), where(accessOf(a.File), returns)...)
}

// administrators returns the users with a password who may change users and ACLs from some host. It returns none if no
// ACLs are enforced.
func (a Access) administrators(img *metadata.Image) []string {
	const anyBroker = -1
	policy := img.BrokerConfig(anyBroker, a.Config).Policy()
	if !policy.Enabled {
		return nil
	}
	hosts := map[string]bool{acl.Wildcard: true}
	for _, b := range img.ACLs().Find(acl.AnyBinding()) {
		if b.Pattern.Type == acl.Cluster {
			hosts[b.Host] = true
		}
	}
	return slices.DeleteFunc(img.ScramUsers(), func(user string) bool {
		for host := range hosts {
			if policy.Decide(img.ACLs(), acl.Client{Principal: acl.UserPrefix + user, Host: host}, acl.Alter, acl.TheCluster).Allowed {
				return false
			}
		}
		return true
	})
}

// LeftOut lists the changes of access that the file would make, and that the restored metadata lacks.
func (a Access) LeftOut(restored *metadata.Image) []Change {
	out := []Change{}
	for _, d := range metadata.Diff(restored, a.File) {
		c := Change{Kind: d.Kind, Name: d.Name, Change: "stays"}
		switch {
		case d.Kind == "config" && settings.DecidesAccess(d.Field):
			c.Detail = d.Field + " is " + *cmp.Or(d.B, new("not set")) + " in the file"
		case d.Kind != "user" && d.Kind != "acl":
			continue
		case d.Field != "":
			c.Detail = "the " + d.Field + " password differs from the file's"
		case d.A == nil:
			c.Change = "stays deleted"
		default:
			c.Detail = "not in the file"
		}
		out = append(out, c)
	}
	return out
}

// accessOf returns the users and the ACLs of an image, and its settings that decide access.
func accessOf(img *metadata.Image) []metadata.Record {
	return where(img.Records(), func(rec metadata.Record) bool {
		switch rec := rec.(type) {
		case metadata.ScramCredentialRecord, metadata.ACLRecord:
			return true
		case metadata.ConfigRecord:
			return rec.Resource.Type == metadata.BrokerResource && settings.DecidesAccess(rec.Name)
		}
		return false
	})
}

// filesOf returns what the config files have proposed and agreed on.
func filesOf(img *metadata.Image) (records []metadata.Record) {
	files := img.Config(metadata.FilesResource)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		records = append(records, metadata.ConfigRecord{Resource: metadata.FilesResource, Name: name, Value: new(files[name])})
	}
	return records
}

// replacement returns the records that remove the users, ACLs and settings in old, followed by next.
func replacement(old, next []metadata.Record) (records []metadata.Record) {
	for _, rec := range old {
		switch rec := rec.(type) {
		case metadata.ScramCredentialRecord:
			records = append(records, metadata.ScramCredentialRecord{User: rec.User, Mechanism: rec.Mechanism})
		case metadata.ACLRecord:
			records = append(records, metadata.ACLRecord{Binding: rec.Binding, Remove: true})
		case metadata.ConfigRecord:
			records = append(records, metadata.ConfigRecord{Resource: rec.Resource, Name: rec.Name})
		}
	}
	return append(records, next...)
}

func where(records []metadata.Record, match func(metadata.Record) bool) []metadata.Record {
	return slices.DeleteFunc(records, func(rec metadata.Record) bool { return !match(rec) })
}
