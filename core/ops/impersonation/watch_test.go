package impersonation

import (
	"testing"
	"time"
)

const silent = "is unreachable: it does not respond"

func TestOnlyBrokersInUseArePinged(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.expect(c.ask(other, 0), 0, success)
		time.Sleep(pingEvery)
		c.want("watched after a quick answer", c.watched(), 0)
		c.want("its pings", c.pings.Load(), 0)
		const slow = 20*pingEvery + time.Millisecond
		c.expect(c.ask(other, slow), slow, success)
		time.Sleep(pingEvery)
		c.want("watched after a slow answer", c.watched(), 0)
		c.want("its pings", c.pings.Load(), 20)
	})
}

func TestAFrozenBrokerFailsFastUntilItResponds(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.become(frozen)
		c.expect(c.ask(other, 0), pingEvery+patience, silent)
		c.expect(c.ask(fenced, 0), pingEvery+fencedPatience, silent)
		c.expect(c.ask(unregistered, 0), pingEvery+fencedPatience, silent)
		c.expect(c.ask(other, 0), 0, silent)
		c.become(healthy)
		time.Sleep(patience + 2*pingEvery)
		c.expect(c.ask(other, 0), 0, success)
	})
}

func TestABrokerRecoversWhileItIsInUse(t *testing.T) {
	withCluster(t, func(c *cluster) {
		alive, release := c.watches.watch(other)
		defer release()
		c.become(frozen)
		<-alive.Done()
		c.become(healthy)
		time.Sleep(pingEvery + 1)
		c.expect(c.ask(other, 0), 0, success)
	})
}

func TestASilentBrokerIsForgotten(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.become(frozen)
		c.expect(c.ask(fenced, 0), pingEvery+fencedPatience, silent)
		time.Sleep(pingEvery)
		c.expect(c.ask(fenced, 0), 0, silent)
		time.Sleep(remember - 1)
		c.want("watched before the limit", c.watched(), 1)
		time.Sleep(time.Nanosecond)
		c.want("watched at the limit", c.watched(), 0)
	})
}

func TestCloseEndsQuestions(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.become(frozen)
		time.AfterFunc(time.Second, c.Close)
		c.expect(c.ask(other, 0), time.Second, "canceled")
		c.expect(c.ask(fenced, 0), 0, "canceled")
	})
}
