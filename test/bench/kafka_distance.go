package main

import (
	"fmt"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
	"github.com/quorate/quorate/consensus/consensustest/ports"
)

// delay puts a proxy in front of each listener for brokers and controllers, if the cluster has a round-trip time. All
// nodes are equally far apart, so the proxies need not know which one dialled.
func (k *kafkaCluster) delay(nodes []*lab.Node) error {
	const dialler, listener = 1, 2
	if k.rtt == 0 {
		return nil
	}
	reserved, err := ports.Reserve(2 * len(nodes))
	if err != nil {
		return err
	}
	defer func() { _ = reserved.Release() }() // the proxies hold the ports from now on
	k.proxies, k.proxied = faultproxy.New(nil), map[string]string{}
	for _, n := range nodes {
		for _, address := range []string{n.Broker, n.Raft} {
			proxy := fmt.Sprint("127.0.0.1:", reserved.Numbers[len(k.proxied)])
			if err := k.proxies.Listen(dialler, listener, proxy, address); err != nil {
				return err
			}
			k.proxied[address] = proxy
		}
	}
	k.line, err = netdelay.Start(k.proxies, netdelay.Link{A: dialler, B: listener, RTT: k.rtt})
	return err
}

// advertised returns where the other nodes reach a listener.
func (k *kafkaCluster) advertised(address string) string {
	if proxy, ok := k.proxied[address]; ok {
		return proxy
	}
	return address
}
