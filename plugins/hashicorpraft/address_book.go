package hashicorpraft

import (
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
)

// addressBook resolves members' addresses. The host's list of initial members takes precedence until the first
// membership change. After that the log does, because the list may be outdated. A member that the host lists without a
// role is known to be there, until the log gives it yet another address.
type addressBook struct {
	store *store
	self  raft.Server
	host  map[raft.ServerID]raft.ServerAddress
	// outdated holds what the log said about the members without a role when the group was opened.
	outdated map[raft.ServerID]raft.ServerAddress
}

var _ raft.ServerAddressProvider = addressBook{}

func (g *group) addresses() addressBook {
	book := addressBook{
		store: g.store, self: raft.Server{ID: g.self, Address: raft.ServerAddress(g.b.streams.Addr().String())},
		host: map[raft.ServerID]raft.ServerAddress{}, outdated: map[raft.ServerID]raft.ServerAddress{},
	}
	for _, m := range g.spec.Members {
		if m.Address != "" {
			book.host[serverID(m.ReplicaID, m.BrokerID)] = raft.ServerAddress(m.Address)
		}
		if s, known := serverOf(g.store.configuration().Configuration, m.ReplicaID); known && m.Role == 0 {
			book.outdated[s.ID] = s.Address
		}
	}
	return book
}

// ServerAddr implements raft.ServerAddressProvider. If two members seem to share an address, one has moved. Neither is
// dialed there unless it has the better claim, because the library would count one's responses for both.
func (a addressBook) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	if id == a.self.ID {
		return a.self.Address, nil
	}
	current := a.store.configuration()
	server := raft.Server{ID: id}
	if at := slices.IndexFunc(current.Servers, func(s raft.Server) bool { return s.ID == id }); at >= 0 {
		server = current.Servers[at]
	}
	address := a.resolve(server, current.index)
	if address == "" {
		return "", fmt.Errorf("replica %s is not a member", id)
	}
	for _, other := range current.Servers {
		if other.ID == id || a.resolve(other, current.index) != address {
			continue
		}
		if movedIn := address != server.Address && address == other.Address; !movedIn || other.ID == a.self.ID {
			return nowhere, nil
		}
	}
	return address, nil
}

// nowhere cannot be dialed. After an error from ServerAddr, the library would use the log's address.
const nowhere raft.ServerAddress = "an address that another member has taken"

func (a addressBook) resolve(s raft.Server, configIndex uint64) raft.ServerAddress {
	if s.ID == a.self.ID {
		return a.self.Address
	}
	outdated, moved := a.outdated[s.ID]
	if address, ok := a.host[s.ID]; ok && (configIndex <= firstIndex || moved && outdated == s.Address) {
		return address
	}
	return s.Address
}

// owner returns the replica that is at address, or NoLeader.
func (a addressBook) owner(address raft.ServerAddress) uint64 {
	for _, s := range a.store.configuration().Servers {
		if at, err := a.ServerAddr(s.ID); err == nil && at == address {
			return replicaID(s.ID)
		}
	}
	return consensus.NoLeader
}

// others returns the addresses of the other members.
func (a addressBook) others() (addresses []string) {
	current := a.store.configuration()
	for _, s := range current.Servers {
		if s.ID != a.self.ID {
			addresses = append(addresses, string(a.resolve(s, current.index)))
		}
	}
	return addresses
}
