package storetest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/quorate/quorate/consensus/consensustest/internal/redirect"
	"github.com/quorate/quorate/consensus/sdk/stored"
)

var errNoProxy = errors.New("the driver does not reach its store through the test's proxy; give the store's TCP address in the options, as a URL or as host:port")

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
}

// connectByProxy connects through a new proxy, and reads key to see that the driver uses it.
func (t *trial) connectByProxy(ctx context.Context, key string) (stored.Store, *proxy, error) {
	p := &proxy{}
	var listenErr error
	options, err := redirect.Options(t.options, t.schema, func(target string) string {
		address, err := p.listen(target)
		listenErr = errors.Join(listenErr, err)
		return address
	})
	err = errors.Join(err, listenErr)
	var s stored.Store
	if err == nil {
		s, err = t.connect(ctx, options)
	}
	if err == nil {
		_, _, err = s.Get(ctx, key)
	}
	if err != nil {
		p.close()
		return nil, nil, fmt.Errorf("connect through the test's proxy, whose host is 127.0.0.1: %w", err)
	}
	if !p.wasUsed() {
		p.close()
		return nil, nil, errNoProxy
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
		_, _ = io.Copy(server, client) // it ends when either side closes
		server.Close()
	}()
	buf := make([]byte, 32<<10)
	for {
		n, err := server.Read(buf)
		if n > 0 && p.judge() == pass {
			_, _ = client.Write(buf[:n]) // if the client has gone, the copy above ends this loop
		}
		if err != nil {
			return
		}
	}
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
