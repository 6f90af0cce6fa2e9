// Package nameserver is a name server for tests that can be slow, dead or failing. It answers from its own table, and
// asks no other server.
package nameserver

import (
	"context"
	"crypto/rand"
	"math"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/quorate/quorate/test/must"
)

// Never is the delay of a dead server.
const Never time.Duration = math.MaxInt64

// Server serves IPv4 addresses over UDP. Its methods may be called concurrently.
type Server struct {
	socket net.PacketConn

	mu      sync.Mutex
	hosts   map[string][]string
	asked   map[string]bool
	delay   time.Duration
	failing bool
}

// Start runs a server at an address until the test ends.
func Start(t *testing.T, address string) *Server {
	socket, err := net.ListenPacket("udp", address)
	must.NoError(t, err)
	s := &Server{socket: socket, hosts: map[string][]string{}, asked: map[string]bool{}}
	var serving sync.WaitGroup
	serving.Go(s.serve)
	t.Cleanup(func() {
		must.NoError(t, socket.Close())
		serving.Wait()
	})
	return s
}

// Install starts a server on loopback, and makes this process use it until the test ends. It returns a name for
// 127.0.0.1 that has never been looked up. The test must not be parallel.
func Install(t *testing.T) (s *Server, name string) {
	s, name = Start(t, "127.0.0.1:0"), strings.ToLower(rand.Text())+".test"
	s.Set(name, "127.0.0.1")
	system := net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		if err := t.Context().Err(); err != nil { // the port may belong to another program by now
			return nil, err
		}
		conn, err := new(net.Dialer).DialContext(ctx, "udp", s.socket.LocalAddr().String())
		if err == nil {
			context.AfterFunc(t.Context(), func() { conn.Close() }) // no look-up outlives the test
		}
		return conn, err
	}}
	t.Cleanup(func() { net.DefaultResolver = system })
	return s, name
}

// Set gives a name its addresses. A name without any does not exist.
func (s *Server) Set(name string, addresses ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hosts[name] = addresses
}

// Delay sets how long the server takes to answer for a name that exists.
func (s *Server) Delay(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = d
}

// Fail makes the server answer SERVFAIL from now on.
func (s *Server) Fail() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failing = true
}

// Asked reports whether a query for the name has arrived.
func (s *Server) Asked(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.asked[name]
}

func (s *Server) serve() {
	for packet := make([]byte, 1500); ; {
		n, client, err := s.socket.ReadFrom(packet)
		if err != nil { // the test has ended
			return
		}
		var query dnsmessage.Message
		if query.Unpack(packet[:n]) != nil || len(query.Questions) != 1 {
			continue
		}
		response, delay := s.answer(query)
		if out, err := response.Pack(); err == nil && delay != Never {
			time.AfterFunc(delay, func() { _, _ = s.socket.WriteTo(out, client) }) // a client repeats a query without an answer
		}
	}
}

func (s *Server) answer(query dnsmessage.Message) (response dnsmessage.Message, delay time.Duration) {
	question := query.Questions[0]
	name := strings.TrimSuffix(question.Name.String(), ".")
	response.Header = dnsmessage.Header{ID: query.ID, Response: true, Authoritative: true, RecursionAvailable: true}
	response.Questions = query.Questions
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked[name] = true
	switch {
	case s.delay == Never:
	case s.failing:
		response.RCode = dnsmessage.RCodeServerFailure
	case len(s.hosts[name]) == 0:
		response.RCode = dnsmessage.RCodeNameError
		return response, 0
	case question.Type == dnsmessage.TypeA:
		for _, address := range s.hosts[name] {
			response.Answers = append(response.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET},
				Body:   &dnsmessage.AResource{A: netip.MustParseAddr(address).As4()},
			})
		}
	}
	return response, s.delay
}
