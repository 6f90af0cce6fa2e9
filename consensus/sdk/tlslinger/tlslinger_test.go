package tlslinger

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// test/security checks that every port of a node delivers its alert.
func TestLingeringIsBounded(t *testing.T) {
	rejected := func(c net.Conn) { tls.Client(c, &tls.Config{ServerName: "node"}).Handshake() }
	for name, tt := range map[string]struct {
		client func(net.Conn)
		want   time.Duration
	}{
		"stays":     {rejected, maxTime},
		"hangs up":  {func(c net.Conn) { rejected(c); c.Close() }, 0},
		"floods":    {func(c net.Conn) { rejected(c); c.Write(make([]byte, 2*maxBytes)) }, 0},
		"plaintext": {func(c net.Conn) { io.WriteString(c, "GET / HTTP/1.1") }, 0},
		"silent":    {func(net.Conn) {}, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client, server := net.Pipe()
				defer server.Close()
				go tt.client(client)
				begun := time.Now()
				server.SetDeadline(begun.Add(time.Minute))
				err := Handshake(t.Context(), tls.Server(server, &tls.Config{})) // fails for lack of a certificate
				if took := time.Since(begun); err == nil || took != tt.want {
					t.Errorf("got %v after %v, want an error after %v", err, took, tt.want)
				}
			})
		})
	}
}
