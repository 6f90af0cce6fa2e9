package startupcheck

import (
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/core/node/configs"
)

func TestSocketExplain(t *testing.T) {
	s := Socket{Key: "admin/bind", Bind: "127.0.0.1:80"}
	at := configs.Origin{File: "node.yaml", Line: 3, Column: 5}
	tests := []struct {
		err  error
		want string
	}{
		{syscall.EADDRINUSE, "127.0.0.1:80 is in use by another process: stop that process, or set admin/bind (node.yaml:3) to another address"},
		{syscall.EADDRNOTAVAIL, "127.0.0.1:80 is not an address of this machine: correct admin/bind (node.yaml:3)"},
		{syscall.EACCES, "this user may not bind 127.0.0.1:80: use a port from 1024 in admin/bind (node.yaml:3), or grant CAP_NET_BIND_SERVICE"},
		{&net.DNSError{Name: "nowhere"}, "127.0.0.1:80 cannot be bound: no address for nowhere; correct admin/bind (node.yaml:3)"},
	}
	for _, tt := range tests {
		if got := s.Explain(&net.OpError{Op: "listen", Err: tt.err}, at).Error(); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

// A port that is released in time is not an error.
func TestSocketWaitsForPort(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := Socket{Bind: l.Addr().String()}
	if err := s.try(t.Context()); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("got %v, want an address-in-use error", err)
	}
	s.Patience = time.Minute
	ended := make(chan error)
	go func() { ended <- s.try(t.Context()) }()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err != nil {
		t.Errorf("got %v once the port is free, want nil", err)
	}
}
