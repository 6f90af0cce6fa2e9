package storetest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"sync"

	"github.com/quorate/quorate/consensus/consensustest/internal/storeproxy"
	"github.com/quorate/quorate/consensus/sdk/stored"
)

var (
	errNoProxy = errors.New("not shown: the options have no TCP address, so the test has no link that it could cut or watch. " +
		"A store in a local file has none; for any other, give its address as a URL or as host:port")
	errBypassed = errors.New("the driver does not connect to the address in its options, which the test has replaced with that of its proxy")
)

// verdict is what happens to a piece of the store's answers.
type verdict int

const (
	pass    verdict = iota
	swallow         // the client waits in vain
	cutAll          // all open connections break; new ones are accepted
)

// proxy stands between a driver and its store. Requests always pass.
type proxy struct {
	judging sync.Mutex // held while the rule runs, so that no answer overtakes its verdict
	rule    func() verdict

	mu        sync.Mutex
	listeners []net.Listener
	conns     []net.Conn
	used      bool
	passed    map[string]volume // by the store's address
}

// volume counts the bytes that have passed a proxy.
type volume struct{ requests, answers int }

// connectByProxy connects through a new proxy, and reads key to see that the driver uses it.
func (t *trial) connectByProxy(ctx context.Context, key string) (stored.Store, *proxy, error) {
	p := &proxy{passed: map[string]volume{}}
	var listenErr error
	options, err := storeproxy.Options(t.options, t.schema, func(target string) string {
		address, err := p.listen(target)
		listenErr = errors.Join(listenErr, err)
		return address
	})
	err = errors.Join(err, listenErr)
	if err == nil && len(p.listeners) == 0 {
		return nil, nil, errNoProxy
	}
	var s stored.Store
	if err == nil {
		s, err = t.connect(ctx, options)
	}
	if err == nil {
		_, _, err = s.Get(ctx, key)
		if errors.Is(err, stored.ErrMissing) { // a standby may lag
			err = nil
		}
	}
	if err != nil {
		p.close()
		return nil, nil, fmt.Errorf("connect through the test's proxy, whose host is 127.0.0.1: %w", err)
	}
	if !p.wasUsed() {
		p.close()
		return nil, nil, errBypassed
	}
	return s, p, nil
}

func (p *proxy) listen(target string) (address string, _ error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.listeners = append(p.listeners, l)
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go p.forward(client, target)
		}
	}()
	return l.Addr().String(), nil
}

func (p *proxy) forward(client net.Conn, target string) {
	defer client.Close()
	server, err := net.Dial("tcp", target)
	if err != nil {
		return // the driver reports the broken connection
	}
	defer server.Close()
	p.mu.Lock()
	p.conns = append(p.conns, client, server)
	p.used = true
	p.mu.Unlock()
	go func() {
		_, _ = io.Copy(server, io.TeeReader(client, requestCounter{p, target})) // it ends when either side closes
		server.Close()
	}()
	buf := make([]byte, 32<<10)
	for {
		n, err := server.Read(buf)
		p.count(target, volume{answers: n})
		if n > 0 && p.judge() == pass {
			_, _ = client.Write(buf[:n]) // if the client has gone, the copy above ends this loop
		}
		if err != nil {
			return
		}
	}
}

// requestCounter counts what is written to it as requests to an address.
type requestCounter struct {
	proxy  *proxy
	target string
}

// Write implements io.Writer.
func (c requestCounter) Write(b []byte) (int, error) {
	c.proxy.count(c.target, volume{requests: len(b)})
	return len(b), nil
}

func (p *proxy) count(target string, more volume) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.passed[target]
	p.passed[target] = volume{before.requests + more.requests, before.answers + more.answers}
}

// during returns what passes to and from each of the store's addresses while f runs, and the sum.
func (p *proxy) during(f func() error) (byAddress map[string]volume, all volume, _ error) {
	p.mu.Lock()
	clear(p.passed)
	p.mu.Unlock()
	err := f()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, v := range p.passed {
		all.requests += v.requests
		all.answers += v.answers
	}
	return maps.Clone(p.passed), all, err
}

func (p *proxy) judge() verdict {
	p.judging.Lock()
	defer p.judging.Unlock()
	if p.rule == nil {
		return pass
	}
	v := p.rule()
	if v == cutAll {
		p.cut()
	}
	return v
}

// setRule sets what decides on each piece of an answer. With nil, all pass. It returns when the former rule is not running.
func (p *proxy) setRule(rule func() verdict) {
	p.judging.Lock()
	defer p.judging.Unlock()
	p.rule = rule
}

func (p *proxy) wasUsed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.used
}

func (p *proxy) cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		c.Close()
	}
	p.conns = nil
}

func (p *proxy) close() {
	for _, l := range p.listeners {
		l.Close()
	}
	p.cut()
}
