package configs

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	mirrorsource "github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// Kafka closes the connection after it has refused a mechanism, so the client must try the next on a new one.
func TestDefaultLoginUsesTheSourcesMechanism(t *testing.T) {
	for offered, want := range map[string]string{"PLAIN": "\x00u\x00secret", "SCRAM-SHA-256": "n,,n=u,", "SCRAM-SHA-512": "n,,n=u,"} {
		t.Run(offered, func(t *testing.T) {
			mechanisms, _, err := SourceSASL{User: "u", PasswordFile: fileWith(t, "secret")}.mechanisms(true)
			must.NoError(t, err)
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			must.NoError(t, err)
			var serving sync.WaitGroup
			defer serving.Wait()
			defer listener.Close()
			ctx, loginSeen := context.WithCancel(t.Context())
			defer loginSeen()
			serving.Go(func() {
				for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
					serving.Go(func() {
						defer conn.Close()
						if strings.HasPrefix(awaitLogin(conn, offered), want) {
							loginSeen()
						}
					})
				}
			})
			conn, err := mirrorsource.Dial(kgo.SeedBrokers(listener.Addr().String()), kgo.SASL(mechanisms...))
			must.NoError(t, err)
			defer conn.Close()
			_, err = conn.Request(ctx, mirrorsource.AnyBroker, kmsg.NewPtrMetadataRequest())
			if ctx.Err() == nil {
				t.Errorf("no login reached the source: %v", err)
			}
		})
	}
}

// awaitLogin acts as a broker with one mechanism. It returns the first message of a login, or "" when it would hang up.
func awaitLogin(conn net.Conn, offered string) string {
	for refused := false; !refused; {
		frame, err := protocol.ReadRequestFrame(conn, func(int16, int16, int) error { return nil })
		if err != nil {
			return ""
		}
		header, body, _ := protocol.ParseHeader(frame)
		req, _ := protocol.ParseRequest(header, body)
		var resp kmsg.Response
		switch req := req.(type) {
		case *kmsg.ApiVersionsRequest:
			versions := kmsg.NewPtrApiVersionsResponse()
			for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.SASLHandshake, kmsg.SASLAuthenticate} {
				versions.ApiKeys = append(versions.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: 1})
			}
			resp = versions
		case *kmsg.SASLHandshakeRequest:
			handshake := &kmsg.SASLHandshakeResponse{SupportedMechanisms: []string{offered}}
			if req.Mechanism != offered {
				refused, handshake.ErrorCode = true, int16(protocol.UnsupportedSASLMechanism)
			}
			resp = handshake
		case *kmsg.SASLAuthenticateRequest:
			return string(req.SASLAuthBytes)
		default:
			return ""
		}
		resp.SetVersion(header.Version)
		conn.Write(protocol.AppendResponse(nil, header, resp))
	}
	return ""
}
