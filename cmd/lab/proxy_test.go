package lab

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/test/must"
)

// echo echoes every line.
func echo(t *testing.T, address string) {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				for lines := bufio.NewScanner(conn); lines.Scan(); {
					if _, err := fmt.Fprintln(conn, lines.Text()); err != nil {
						return
					}
				}
			}()
		}
	}()
}

// caller is a connection through a proxy.
type caller struct {
	net.Conn
	lines *bufio.Reader
}

func call(t *testing.T, address string) caller {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return caller{conn, bufio.NewReader(conn)}
}

// ask sends a line and reads what comes back within patience.
func (c caller) ask(t *testing.T, line string, patience time.Duration) (string, error) {
	t.Helper()
	if line != "" {
		if _, err := fmt.Fprintln(c, line); err != nil {
			return "", err
		}
	}
	if err := c.SetReadDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	return c.lines.ReadString('\n')
}

const soon, long = 50 * time.Millisecond, time.Minute

// echoing returns two nodes with proxies, whose ports echo.
func echoing(t *testing.T) *Cluster {
	t.Helper()
	c, err := New(Options{Binary: os.DevNull, Dir: t.TempDir(), Nodes: 2, Proxies: true})
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, c.Close()) })
	for _, n := range c.Nodes() {
		echo(t, n.Broker)
		echo(t, n.Raft)
	}
	return c
}

func (c caller) wantEcho(t *testing.T, line string) {
	t.Helper()
	if got, err := c.ask(t, line, long); got != line+"\n" {
		t.Fatalf("%s: got %q, %v", line, got, err)
	}
}

// wantReset checks that a new connection is reset, during or after its handshake.
func wantReset(t *testing.T, address string) {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err == nil {
		defer conn.Close()
		_, err = caller{conn, bufio.NewReader(conn)}.ask(t, "hello", long)
	}
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want the connection to be reset", err)
	}
}

func TestProxy(t *testing.T) {
	for _, port := range []string{"broker", "raft", "advertised"} {
		t.Run(port, func(t *testing.T) {
			c := echoing(t)
			c.network.attach(1, os.Getpid())
			r := c.network.routes[link{1, 2}]
			address := map[string]string{"broker": r.broker, "raft": r.raft, "advertised": c.Node(2).raftProxy}[port]
			old, reverse := call(t, address), call(t, c.network.routes[link{2, 1}].broker)
			old.wantEcho(t, "flowing")
			for _, l := range []link{{1, 2}, {2, 1}} {
				must.NoError(t, c.Cut(l.from, l.to, Frozen))
				callers := map[string]caller{"old": old, "late": call(t, address)}
				for name, c := range callers {
					if got, err := c.ask(t, "frozen", soon); !errors.Is(err, os.ErrDeadlineExceeded) {
						t.Errorf("frozen in direction %v, %s connection: got %q, %v", l, name, got, err)
					}
				}
				must.NoError(t, c.Cut(l.from, l.to, Flowing))
				for name, c := range callers {
					if got, err := c.ask(t, "", long); got != "frozen\n" {
						t.Errorf("restored in direction %v, %s connection: got %q, %v", l, name, got, err)
					}
				}
			}
			must.NoError(t, c.Cut(1, 2, Refused))
			if _, err := old.ask(t, "refused", long); err == nil {
				t.Error("refused: the connection is still open")
			}
			if port == "advertised" { // other nodes need it too, so it stays open
				wantReset(t, address)
			} else if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("refused: dialling gave %v", err)
			}
			must.NoError(t, c.Heal())
			fresh := call(t, address)
			fresh.wantEcho(t, "restored")
			c.HangUp(1, 2)
			if _, err := fresh.ask(t, "", long); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("hung up: got %v", err)
			}
			reverse.wantEcho(t, "dialled by the other node")
		})
	}
}

func TestDistanceOutlastsFaults(t *testing.T) {
	const rtt = 20 * time.Millisecond
	c, err := New(Options{Binary: os.DevNull, Dir: t.TempDir(), Nodes: 3, Distance: netdelay.Layout{Far: rtt}})
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, c.Close()) })
	far, r := c.Node(netdelay.FarNode), c.network.routes[link{1, netdelay.FarNode}]
	echo(t, far.Broker)
	echo(t, far.Raft)
	c.network.attach(1, os.Getpid())
	for _, when := range []string{"at first", "after healing"} {
		for port, address := range map[string]string{"broker": r.broker, "raft": r.raft, "advertised": far.raftProxy} {
			conn := call(t, address)
			conn.wantEcho(t, "connected")
			began := time.Now()
			conn.wantEcho(t, when)
			if took := time.Since(began); took < rtt*9/10 {
				t.Errorf("%s, the %s port answered after %v, want about %v or more", when, port, took, rtt)
			}
		}
		must.NoError(t, errors.Join(c.Isolate(far.ID, Frozen), c.Heal()))
	}
}

// A backend that is not refused waits for its election timeout, which would count as the outage of a killed leader.
func TestDistantNodeRefusesAtItsAdvertisedAddress(t *testing.T) {
	c := echoing(t)
	c.Distance.RTT = time.Millisecond
	c.network.attach(1, os.Getpid())
	n := c.Node(2)
	must.NoError(t, n.setDistantLinks(Refused))
	if _, err := net.Dial("tcp", n.raftProxy); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("dialling gave %v, want a refusal", err)
	}
	must.NoError(t, n.setDistantLinks(Flowing))
	call(t, n.raftProxy).wantEcho(t, "restarted")
}

// No cut would apply to the plugin of a dead node.
func TestProxyResetsStrangers(t *testing.T) {
	c := echoing(t)
	detach := c.network.attach(1, os.Getpid())
	detach()
	wantReset(t, c.Node(2).raftProxy)
}
