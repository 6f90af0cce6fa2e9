package api

import (
	"context"
	"errors"
	"slices"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/storage/quarantine"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// maxListedAside is the number of entries in one response.
const maxListedAside = 1000

func (a *storageAPI) listAside(_ context.Context, c access, after string) ([]adminrpc.Aside, error) {
	entries, err := a.replicas.Aside().List()
	entries = slices.DeleteFunc(entries, func(e adminrpc.Aside) bool { return e.Name <= after })
	return entries[:min(len(entries), maxListedAside)], err
}

func (a *storageAPI) readAside(_ context.Context, c access, at adminrpc.Cursor) (adminrpc.Page, error) {
	e, err := a.findAside(c, at.Name, acl.Read)
	if err != nil {
		return adminrpc.Page{}, err
	}
	page, err := a.replicas.Aside().Read(e, at)
	return page, asideError(err)
}

func (a *storageAPI) removeAside(_ context.Context, c access, name string) (none struct{}, err error) {
	if _, err := a.findAside(c, name, acl.Delete); err != nil {
		return none, err
	}
	if err := a.replicas.RemoveAside(name); err != nil {
		return none, asideError(err)
	}
	a.log.Info("removed what was set aside", "entry", name, "principal", c.client.Principal, "host", c.client.Host)
	return none, nil
}

// findAside returns an entry if the client may alter the cluster and perform an operation on the entry's topic. The
// permission on the topic is not enough, because the records may be those of an earlier topic with the same name.
func (a *storageAPI) findAside(c access, name string, o acl.Operation) (adminrpc.Aside, error) {
	if err := c.require(acl.Alter, acl.TheCluster); err != nil {
		return adminrpc.Aside{}, err
	}
	e, err := a.replicas.Aside().Find(name)
	if err != nil || e.Topic == "" && o != acl.Read { // records of an unknown topic need the permission on all topics
		return e, asideError(err)
	}
	return e, c.require(o, topicNamed(e.Topic))
}

func asideError(err error) error {
	if errors.Is(err, quarantine.ErrUnknown) || errors.Is(err, quarantine.ErrUnreadable) {
		return protocol.Errorf(protocol.InvalidRequest, "%v", err)
	}
	return err
}
