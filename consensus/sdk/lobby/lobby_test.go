package lobby

import (
	"net"
	"strings"
	"testing"
)

// fakeConn is named by a letter for its host and a digit.
type fakeConn struct {
	net.Conn
	name   string
	closed *[]string
}

func (c fakeConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, c.name[0])} }

func (c fakeConn) Close() error {
	*c.closed = append(*c.closed, c.name)
	return nil
}

func TestEviction(t *testing.T) {
	for _, tt := range []struct{ name, events, wantClosed string }{
		{"within the capacity", "+a1 +a2 +b1", ""},
		{"the oldest of equals", "+a1 +b1 +c1 +d1", "a1"},
		{"a flood displaces only itself", "+a1 +b1 +b2 +b3 +b4 +b5", "b1 b2 b3"},
		{"a newcomer displaces a flood", "+b1 +b2 +b3 +a1 +b4", "b1 b2"},
		{"leaving makes room", "+a1 +a2 +a3 -a1 +a4 +a5", "a2"},
		{"leaving twice or after eviction", "+a1 +a2 +a3 +a4 -a1 -a2 -a2 +a5 +a6", "a1 a3"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := New(3)
			var closed []string
			for event := range strings.FieldsSeq(tt.events) {
				conn, before := fakeConn{name: event[1:], closed: &closed}, len(closed)
				if event[0] == '-' {
					l.Leave(conn)
				} else if evicted := l.Enter(conn); evicted != (len(closed) > before) {
					t.Errorf("%s: Enter returned %v after closing %v", event, evicted, closed[before:])
				}
			}
			if got := strings.Join(closed, " "); got != tt.wantClosed {
				t.Errorf("closed %q, want %q", got, tt.wantClosed)
			}
			for len(l.waiting) > 0 {
				l.Leave(l.waiting[0].conn)
			}
			if len(l.perHost) > 0 {
				t.Errorf("an empty lobby still counts %v", l.perHost)
			}
		})
	}
}
