package impersonation

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/kafka/server"
)

var alice = server.Person{Principal: "User:alice", Host: netip.MustParseAddr("127.0.0.7"), Fingerprint: auth.Fingerprint{User: "alice"}}

func (c *cluster) open(broker int32) (net.Conn, error) {
	host, port := server.DelegatedEndpoint(broker)
	return c.dial(c.t.Context(), net.JoinHostPort(host, fmt.Sprint(port)), alice)
}

func (c *cluster) connect(broker int32) func() error {
	return func() error {
		socket, err := c.open(broker)
		if err != nil {
			return err
		}
		return socket.Close()
	}
}

func TestAClientActsAsItsPerson(t *testing.T) {
	withCluster(t, func(c *cluster) {
		_, err := c.Client(Identity{Principal: alice.Principal, Host: "a name"})
		c.want("a host that is no address is refused", err != nil, true)
		c.become(down) // its own broker needs no network
		client, err := c.Client(Identity{alice.Principal, alice.Host.String(), alice.Fingerprint})
		c.must(err)
		defer client.Close()
		_, err = client.SeedBrokers()[0].Request(c.t.Context(), kmsg.NewPtrApiVersionsRequest())
		c.must(err)
		c.want("adopted", *c.person.Load(), alice)

		var pauses time.Duration
		for try := range maxRetries {
			pauses += client.OptValue(kgo.RetryBackoffFn).(func(int) time.Duration)(try + 1)
		}
		c.want("the pauses of all retries", pauses, 780*time.Millisecond)
	})
}

func TestRetriesReachEveryBroker(t *testing.T) {
	withCluster(t, func(c *cluster) {
		for brokers, want := range map[int32]int{0: 2, 3: 4, 20: maxRetries} {
			c.register(brokers)
			c.want("retries", c.retries(), want)
		}
	})
}

func TestDialExplainsFailures(t *testing.T) {
	withCluster(t, func(c *cluster) {
		_, err := c.dial(c.t.Context(), "nonsense", alice)
		c.want("another address", err, `"nonsense" is not the address of a broker for delegated clients`)
		c.become(refusing)
		c.expect(c.connect(self), 0, "broker 2: too many connections")
		c.expect(c.connect(other), 0, "broker 1: too many connections")
		c.become(busy)
		c.expect(c.connect(self), dialTimeout, "broker 2: context deadline exceeded")
		c.expect(c.connect(other), dialTimeout, "broker 1 is unreachable: context deadline exceeded")
		c.become(down)
		c.expect(c.connect(other), 0, "broker 1 is unreachable: connection refused")
		time.Sleep(pingEvery)
		c.want("watched afterwards", c.watched(), 0)
	})
}

func TestDialAFrozenBroker(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.become(frozen)
		c.expect(c.connect(other), pingEvery+patience, silent)
		c.expect(c.connect(other), 0, silent)
		c.want("connections", c.adoptions.Load(), 1)
	})
}

func TestAConnectionEndsWhenItsBrokerFreezes(t *testing.T) {
	withCluster(t, func(c *cluster) {
		socket, err := c.open(other)
		c.must(err)
		c.want("adopted", *c.person.Load(), alice)
		read := func() error {
			_, err := socket.Read(make([]byte, 1))
			return err
		}
		c.must(socket.SetReadDeadline(time.Now().Add(2 * dialTimeout)))
		c.expect(read, 2*dialTimeout, "i/o timeout")
		c.must(socket.SetReadDeadline(time.Time{}))
		c.become(frozen)
		c.expect(read, pingEvery+patience, silent)
		_, err = socket.Write([]byte{0})
		op, ok := errors.AsType[*net.OpError](err)
		c.want("kgo takes a write's error for a failed dial", ok && op.Op == "dial", true)
		c.must(socket.Close())
		c.become(healthy)
		time.Sleep(2 * pingEvery)
		c.want("watched afterwards", c.watched(), 0)
	})
}
