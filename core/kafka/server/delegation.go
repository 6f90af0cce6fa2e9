package server

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/sleep"
)

// Delegated is the listener of the connections that a broker makes on behalf of a person whom it has
// authenticated. It has no socket, and serves them like any client listener.
const Delegated = "(console)"

// DelegatedEndpoint returns a broker's address on the Delegated listener. It only carries the id,
// because advertised addresses need not be unique, nor reachable from other brokers.
func DelegatedEndpoint(broker int32) (host string, port int32) {
	return "broker-" + strconv.Itoa(int(broker)), 9092
}

// DelegatedBroker returns the broker behind a host:port from DelegatedEndpoint.
func DelegatedBroker(address string) (id int32, ok bool) {
	host, _, _ := strings.Cut(address, ":")
	number, ok := strings.CutPrefix(host, "broker-")
	parsed, err := strconv.ParseInt(number, 10, 32)
	return int32(parsed), ok && err == nil
}

// Person is the client that a delegated connection stands for.
type Person struct {
	Principal string     `json:"principal"`
	Host      netip.Addr `json:"host"`
	// Fingerprint is set after a login with a password. The broker that checked it may have outdated metadata.
	Fingerprint auth.Fingerprint `json:"stamp,omitzero"`
}

// adoption asks the Delegated listener to serve a socket.
type adoption struct {
	socket  net.Conn
	person  Person
	id      auth.Identity // zero unless the person has shown a password
	verdict chan error    // capacity 1
}

var errNotServing = errors.New("it is starting or stopping, and serves no clients")

// Serving reports whether Run is accepting connections.
func (s *Server) Serving() bool { return s.adopting.Load() }

// Adopt serves socket as the connection of a client that has logged in as p. The server owns the
// socket unless Adopt fails, which it does if the server is not running, a connection limit is reached,
// or this broker knows another password for the user.
func (s *Server) Adopt(ctx context.Context, socket net.Conn, p Person) error {
	if p.Principal == "" || !p.Host.IsValid() {
		return errors.New("a delegated connection needs a principal and an IP address")
	}
	if !s.Serving() {
		return errNotServing
	}
	id, ok := s.recognize(p.Fingerprint)
	if !ok {
		return fmt.Errorf("user %q has another password there, or does not exist; log in again, on another node if this persists", p.Fingerprint.User)
	}
	a := adoption{socket: socket, person: p, id: id, verdict: make(chan error, 1)}
	select {
	case s.adoptions <- a:
		return <-a.verdict
	case <-ctx.Done():
		return fmt.Errorf("wait for the broker to accept a connection: %w", ctx.Err())
	}
}

// recognize checks a person's fingerprint, if there is one.
func (s *Server) recognize(f auth.Fingerprint) (_ auth.Identity, ok bool) {
	users := s.cfg.Authentication.Authenticator
	if f == (auth.Fingerprint{}) || users == nil {
		return auth.Identity{}, f == auth.Fingerprint{}
	}
	return users.Recognize(f)
}

// serveDelegated accepts adoptions until ctx ends, then waits for their connections.
func (s *Server) serveDelegated(ctx context.Context) {
	l := &listener{server: s, cfg: ListenerConfig{Name: Delegated, Kind: Client}}
	var wg sync.WaitGroup
	defer wg.Wait()
	defer s.adopting.Store(false)
	for sleep.For(ctx, s.awaitRate(Client)) {
		select {
		case <-ctx.Done():
		case a := <-s.adoptions:
			a.verdict <- l.admit(ctx, a.socket, netip.AddrPortFrom(a.person.Host.Unmap(), 0), a.person.Principal, a.id, &wg)
		}
	}
}

// A broker opens a delegated connection to another one through the cluster listener. It sends
// delegationMark and a message with a Person as JSON. The reply is a message with the reason for a
// refusal, or an empty one, after which the connection is that person's. A message is a 16-bit
// length and that many bytes. No request starts with the mark, because its size would be negative.
const delegationMark = 0xD1

// Delegate turns a new connection to a cluster listener into a client connection of p. The caller
// bounds the time.
func Delegate(socket net.Conn, p Person) error {
	data, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if len(data) > math.MaxUint16 {
		return fmt.Errorf("the principal is too long: %d bytes", len(p.Principal))
	}
	if _, err := socket.Write(appendMessage([]byte{delegationMark}, data)); err != nil {
		return err
	}
	refusal, err := readMessage(socket)
	if err == nil && len(refusal) > 0 {
		return errors.New(string(refusal))
	}
	return err
}

func appendMessage(b, message []byte) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(message))), message...)
}

func readMessage(r io.Reader) ([]byte, error) {
	var size uint16
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	message := make([]byte, size)
	_, err := io.ReadFull(r, message)
	return message, err
}

// opensDelegation waits for the first byte on a cluster listener, and reports whether it is the mark.
// After a read error it returns false, and the connection's reader runs into the error again.
func (c *conn) opensDelegation(ctx context.Context) bool {
	if c.kind != Cluster || c.server.cfg.Clients == nil {
		return false
	}
	defer context.AfterFunc(ctx, c.input.interrupt)()
	if c.awaitByte(ctx, time.Time{}) != nil {
		return false
	}
	first, err := c.in.Peek(1)
	return err == nil && first[0] == delegationMark
}

// handOver passes the connection to the server for clients, and reports whether that owns it now.
func (c *conn) handOver(ctx context.Context) (adopted bool) {
	p, err := c.readPerson(ctx)
	if err != nil {
		c.report(ctx, fmt.Errorf("read whom a delegated connection is for: %w", classify(err)))
		return false
	}
	c.peer.leave() // it counts against the limits for clients from now on
	ctx, cancel := context.WithTimeout(ctx, c.server.cfg.HandshakeTimeout)
	defer cancel()
	var refusal []byte
	if err = c.server.cfg.Clients.Adopt(ctx, c.socket, p); err != nil {
		refusal = []byte(err.Error())
	}
	// The new owner writes nothing before a request, and the peer sends none before this reply.
	if c.write(appendMessage(nil, refusal)) != nil {
		closeSocket(c.socket)
	}
	return err == nil
}

func (c *conn) readPerson(ctx context.Context) (p Person, err error) {
	defer context.AfterFunc(ctx, c.input.interrupt)()
	if err := c.setReadDeadline(ctx, time.Now().Add(c.server.cfg.HandshakeTimeout)); err != nil {
		return p, err
	}
	if _, err := c.in.Discard(1); err != nil {
		return p, err
	}
	data, err := readMessage(c.in)
	if err != nil {
		return p, err
	}
	err = json.Unmarshal(data, &p)
	return p, err
}
