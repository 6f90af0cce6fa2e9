package conformance

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/testcert"
)

var peerCases = notOnStore(noPeers, []Case{
	{Number: 25, Name: "peers prove who they are", Level: 2, Nodes: 3, Rules: []string{"PEER_TLS", "D3"}, run: impostors},
	{Number: 25, Name: "certificates are changed under load", Level: 3, Nodes: 3, Rules: []string{"TLS_RELOAD", "PEER_TLS", "P3", "D3"}, Links: true, Needs: consensus.CapTLSReload, run: rotation},
}...)

// withTLS gives every replica a certificate issued by a.
func withTLS(l *lab, a *testcert.Authority, trusted ...*testcert.Authority) {
	for _, n := range l.cluster.nodes {
		n.tls = issue(a, replicaSubject(l.cluster.id, n.id), trusted...)
	}
}

// impostor is an identity that every replica must reject. An impostor without a certificate uses plaintext.
type impostor struct {
	what string
	tls  *consensus.PeerTLS
}

func newImpostors(l *lab, ours *testcert.Authority, id uint64) []impostor {
	theirs := newAuthority("somebody else")
	right := replicaSubject(l.cluster.id, id)
	expired := right
	expired.NotBefore, expired.NotAfter = time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour)
	early := right
	early.NotBefore = time.Now().Add(time.Hour)
	other := right
	other.Names = []string{"www.example.org", "192.0.2.1"}
	return []impostor{
		{"a certificate from another authority", issue(theirs, right, ours, theirs)},
		{"a certificate that has expired", issue(ours, expired, ours)},
		{"a certificate for other names", issue(ours, other, ours)},
		{"plaintext", nil},
		{"a certificate that is not valid yet", issue(ours, early, ours)},
	}
}

// impostors restarts a follower with untrusted identities, and also dials every replica with them.
func impostors(l *lab) {
	ours := newAuthority("kit")
	withTLS(l, ours, ours)
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(20, 4)
	leader, _ := l.cluster.leader()
	n := l.cluster.others(leader)[l.random.IntN(2)]
	right := n.tls
	for _, other := range l.cluster.others(n) {
		if err := dialPeer(l, other, n.tls, alertWait(l)); isAlert(err) {
			l.giveUp("PEER_TLS", "replica %d rejects a peer with a valid certificate: %v", other.id, err)
		}
	}
	all := newImpostors(l, ours, n.id)
	for _, who := range all[:l.scale(4, 5, 5)] {
		n.kill()
		l.load.commit(10, 4)
		for _, other := range l.cluster.others(n) {
			if err := dialPeer(l, other, who.tls, dialTime); err == nil {
				l.giveUp("PEER_TLS", "replica %d accepts a connection with %s", other.id, who.what)
			}
		}
		runImpostor(l, n, who)
		n.tls = right
		n.start(consensus.OpenRecover)
		l.load.converge()
	}
}

// runImpostor starts n with an untrusted identity. It must receive nothing.
func runImpostor(l *lab, n *node, who impostor) {
	highest := l.checks.highestCommitted()
	if n.tls = who.tls; n.tls == nil {
		n.plaintext = true
	}
	defer func() { n.plaintext = false }()
	if err := n.tryStart(consensus.OpenRecover); err != nil {
		return // it rejected its own certificate
	}
	l.load.commit(10, 4)
	until := time.Now().Add(quiet / 2 * l.cluster.timing.ElectionTimeout)
	l.within(l.opts.Patience, func() bool {
		if got := n.applied(); got >= highest {
			l.giveUp("PEER_TLS", "replica %d presents %s, but receives the log up to %d", n.id, who.what, got)
		}
		if s := n.leadership(); s.Role == consensus.LeaderReady {
			l.giveUp("PEER_TLS", "replica %d presents %s, but becomes the leader", n.id, who.what)
		}
		return time.Now().After(until)
	})
	n.kill()
}

// dialTime is how long a replica may take to check a certificate or to close a silent connection.
const dialTime = 10 * time.Second

// dialPeer connects to n's peer port as identity. It returns nil if n does not reject the connection within patience.
// Callers that expect a rejection pass dialTime, since n may be starved of CPU.
func dialPeer(l *lab, n *node, identity *consensus.PeerTLS, patience time.Duration) error {
	conn, err := net.DialTimeout("tcp", n.listen, dialTime)
	l.must(err)
	defer func() { _ = conn.Close() }() // it may be closed already
	if identity == nil {
		return dialPlaintext(l, conn)
	}
	secure, err := secured(conn, identity)
	l.must(err)
	ctx, cancel := context.WithTimeout(l.ctx, dialTime)
	defer cancel()
	if err := secure.HandshakeContext(ctx); err != nil {
		return err
	}
	// In TLS 1.3 the server checks the client's certificate after the client has finished its handshake.
	l.must(secure.SetReadDeadline(time.Now().Add(patience)))
	if _, err = secure.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

// alertWait is long enough for a local alert to arrive, yet short enough to wait out when the certificate is valid.
func alertWait(l *lab) time.Duration { return max(time.Second, 3*l.cluster.timing.ElectionTimeout) }

// isAlert reports whether the peer rejected the connection with a TLS alert.
func isAlert(err error) bool {
	remote, ok := errors.AsType[*net.OpError](err)
	return ok && remote.Op == "remote error"
}

// dialPlaintext sends bytes that are not a handshake. A replica that requires TLS responds with an alert or closes the
// connection.
func dialPlaintext(l *lab, conn net.Conn) error {
	if _, err := conn.Write([]byte("GET / HTTP/1.0\r\n\r\n")); err != nil {
		return err
	}
	l.must(conn.SetReadDeadline(time.Now().Add(dialTime)))
	reply := make([]byte, 1)
	switch _, err := conn.Read(reply); {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil
	case err != nil:
		return err
	case reply[0] == alertRecord:
		return errors.New("an alert")
	default:
		return nil
	}
}

// alertRecord is the first byte of a TLS alert.
const alertRecord = 21

func secured(conn net.Conn, identity *consensus.PeerTLS) (*tls.Conn, error) {
	pair, err := tls.X509KeyPair(identity.Cert, identity.Key)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(identity.CA)
	return tls.Client(conn, &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: pool, ServerName: peerName, MinVersion: tls.VersionTLS13}), nil
}

// rotation replaces the CA and the certificates of all replicas under load, in the order an operator would.
func rotation(l *lab) {
	old, fresh := newAuthority("old"), newAuthority("fresh")
	withTLS(l, old, old)
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(20, 4)
	stop := l.load.start(16)
	for _, step := range []struct {
		what    string
		issuer  *testcert.Authority
		trusted []*testcert.Authority
	}{
		{"both authorities are trusted", old, []*testcert.Authority{old, fresh}},
		{"new certificates", fresh, []*testcert.Authority{old, fresh}},
		{"the old authority is not trusted any more", fresh, []*testcert.Authority{fresh}},
	} {
		withTLS(l, step.issuer, step.trusted...)
		for _, n := range l.cluster.nodes {
			if err := reloadTLS(l, n); err != nil {
				l.giveUp("TLS_RELOAD", "%s: replica %d: %v", step.what, n.id, err)
			}
		}
		for range l.scale(2, 4, 20) {
			l.cluster.links.hangUp() // force new connections
			l.load.advance(20)
		}
		for _, n := range l.cluster.nodes {
			wantCertificate(l, n, step.what)
		}
	}
	stop()
	stranger := issue(old, replicaSubject(l.cluster.id, 1), old, fresh)
	for _, n := range l.cluster.nodes {
		if err := dialPeer(l, n, stranger, dialTime); err == nil {
			l.giveUp("TLS_RELOAD", "replica %d still accepts certificates from an authority that is no longer trusted", n.id)
		}
	}
	leader, _ := l.cluster.leader()
	leader.kill()
	leader.start(consensus.OpenRecover)
	l.load.commit(20, 4)
	l.load.converge()
}

func reloadTLS(l *lab, n *node) error {
	ctx, cancel := context.WithTimeout(l.ctx, l.opts.Patience)
	defer cancel()
	return n.client().ReloadPeerTLS(ctx, *n.tls)
}

// wantCertificate expects n to present its latest certificate.
func wantCertificate(l *lab, n *node, when string) {
	conn, err := net.DialTimeout("tcp", n.listen, dialTime)
	l.must(err)
	defer func() { _ = conn.Close() }() // nothing was sent on it
	secure, err := secured(conn, n.tls)
	l.must(err)
	ctx, cancel := context.WithTimeout(l.ctx, dialTime)
	defer cancel()
	if err := secure.HandshakeContext(ctx); err != nil {
		l.checks.breaks("TLS_RELOAD", "%s: replica %d: %v", when, n.id, err)
		return
	}
	if want, got := serialOf(n.tls.Cert), secure.ConnectionState().PeerCertificates[0]; got.Issuer.CommonName+got.SerialNumber.String() != want {
		l.checks.breaks("TLS_RELOAD", "%s: replica %d still presents certificate %s of %q", when, n.id, got.SerialNumber, got.Issuer.CommonName)
	}
}

// serialOf identifies a certificate by its issuer and serial number.
func serialOf(pemBytes []byte) string {
	pair, err := parseCertificate(pemBytes)
	if err != nil {
		return fmt.Sprint(err)
	}
	return pair.Issuer.CommonName + pair.SerialNumber.String()
}
