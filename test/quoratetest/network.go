package quoratetest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/consensus/sdk/tcpwatch"
)

// addresses are where a node listens.
type addresses struct {
	clients, admin                                 string
	cluster, metadata, etcdTopics, hashicorpTopics string // for the other nodes
}

// route is an address as one node dials it.
type route struct {
	from    int
	address string
}

// network owns the ports of a cluster, and a proxy for each route between two nodes.
type network struct {
	nodes    map[int]addresses
	via      map[route]string // the proxies' addresses
	proxies  *faultproxy.Network
	reserved []*ports.Set // also while a node is down, so that it gets them back

	mu  sync.Mutex
	cut map[int]bool
}

func newNetwork(nodes int) (*network, error) {
	w := &network{nodes: map[int]addresses{}, via: map[route]string{}, proxies: faultproxy.New(nil), cut: map[int]bool{}}
	for id := 1; id <= nodes; id++ {
		a, err := w.reserve(6)
		if err != nil {
			return nil, errors.Join(err, w.close())
		}
		w.nodes[id] = addresses{a[0], a[1], a[2], a[3], a[4], a[5]}
	}
	for to := range w.nodes {
		if err := w.eachOther(to, func(from int) error { return w.connect(from, to) }); err != nil {
			return nil, errors.Join(err, w.close())
		}
	}
	return w, nil
}

func (w *network) reserve(count int) (all []string, _ error) {
	set, err := ports.Reserve(count)
	if err != nil {
		return nil, err
	}
	w.reserved = append(w.reserved, set)
	for _, port := range set.Numbers {
		all = append(all, fmt.Sprintf("127.0.0.1:%d", port))
	}
	return all, nil
}

func (w *network) connect(from, to int) error {
	a := w.nodes[to]
	targets := []string{a.cluster, a.metadata, a.etcdTopics, a.hashicorpTopics}
	proxies, err := w.reserve(len(targets))
	if err != nil {
		return err
	}
	for i, target := range targets {
		if err := w.proxies.Listen(uint64(from), uint64(to), proxies[i], target); err != nil {
			return err
		}
		w.via[route{from, target}] = proxies[i]
	}
	return nil
}

func (w *network) eachOther(id int, do func(other int) error) error {
	var errs []error
	for other := range w.nodes {
		if other != id {
			errs = append(errs, do(other))
		}
	}
	return errors.Join(errs...)
}

// dialer returns the function with which a node's broker and backends connect to other nodes.
func (w *network) dialer(from int) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		if proxy, ok := w.via[route{from, address}]; ok {
			address = proxy
		}
		return tcpwatch.Dial(ctx, address)
	}
}

// down closes the proxies to a node, so that the others find its ports closed. up opens them again.
func (w *network) down(id int) {
	for from := range w.nodes {
		w.proxies.Refuse(uint64(from), uint64(id))
	}
}

func (w *network) up(id int) error {
	return w.eachOther(id, func(from int) error { return w.proxies.Accept(uint64(from), uint64(id)) })
}

// setCut cuts a node off or reconnects it. A link stays frozen while either of its ends is cut off.
func (w *network) setCut(id int, cut bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cut[id] = cut
	for other := range w.nodes {
		if other != id {
			traffic := faultproxy.Traffic{Frozen: cut || w.cut[other]}
			w.proxies.Set(uint64(id), uint64(other), traffic)
			w.proxies.Set(uint64(other), uint64(id), traffic)
		}
	}
}

func (w *network) isCut(id int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.cut[id] && len(w.nodes) > 1
}

func (w *network) close() error {
	w.proxies.Close()
	var errs []error
	for _, set := range w.reserved {
		errs = append(errs, set.Release())
	}
	return errors.Join(errs...)
}
