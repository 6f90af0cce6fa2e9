package peers

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/nameserver"
	"github.com/quorate/quorate/test/slow"
)

func namedMembers(name string, a, b *Transport) Membership {
	return Membership{Members: []consensus.Member{member(1, a.Address()), member(2, strings.Replace(b.Address(), "127.0.0.1", name, 1))}}
}

func TestDialOutlastsASlowLookup(t *testing.T) {
	slow.Test(t)
	server, name := nameserver.Install(t)
	server.Delay(dialTimeout + 100*time.Millisecond)
	a, b := listen(t, 1), listen(t, 2)
	open(t, a, 1, namedMembers(name, a, b))
	conn, err := a.dial(t.Context(), a.directory.peer(2), streamConn)
	must.NoError(t, err)
	conn.Close()
}

// Two followers first dial each other in an election, when the name server may be dead.
func TestIdlePeerIsResolved(t *testing.T) {
	slow.Test(t)
	server, name := nameserver.Install(t)
	a, b := listen(t, 1), listen(t, 2)
	open(t, a, 1, namedMembers(name, a, b))
	must.Eventually(t, "a look-up", func() bool { return server.Asked(name) })
}
