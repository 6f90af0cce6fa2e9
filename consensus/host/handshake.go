package host

import (
	"crypto/x509"
	"encoding/base64"
	"net"
	"strconv"
	"strings"

	"github.com/hashicorp/go-plugin"

	"github.com/quorate/quorate/consensus/sdk"
)

const handshakeFields = 6

// handshake is the content of go-plugin's line CORE|MAJOR|NETWORK|ADDRESS|grpc|CERTIFICATE.
type handshake struct {
	address net.Addr
	roots   *x509.CertPool // nil without TLS
}

func (s Spec) parseHandshake(line string, withTLS bool) (h handshake, _ *attemptError) {
	const correct = "correct the line, as in docs/plugins/handshake.md"
	fields := strings.Split(strings.TrimSpace(line), "|")
	fields = append(fields, make([]string, handshakeFields)...) // missing fields are empty
	major, err := strconv.Atoi(fields[1])
	switch {
	case fields[0] != strconv.Itoa(plugin.CoreProtocolVersion), err != nil:
		return h, s.incurable(correct, "begins its handshake with %.20q instead of \"%d|%d\"", fields[0]+"|"+fields[1], plugin.CoreProtocolVersion, sdk.ProtocolVersion)
	case major != sdk.ProtocolVersion:
		return h, s.incurable("install a plugin built for this broker", "speaks version %d of the contract, this broker version %d", major, sdk.ProtocolVersion)
	case fields[4] != string(plugin.ProtocolGRPC):
		return h, s.incurable(correct, "names the protocol %.20q in its handshake instead of grpc", fields[4])
	case fields[2] == "tcp":
		h.address, err = net.ResolveTCPAddr(fields[2], fields[3])
	default:
		h.address, err = net.ResolveUnixAddr(fields[2], fields[3])
	}
	if err != nil {
		return h, s.incurable(correct, "names an invalid address in its handshake (%v)", err)
	}
	if !withTLS {
		return h, nil
	}
	var certificate *x509.Certificate
	der, err := base64.RawStdEncoding.DecodeString(fields[5])
	if err == nil {
		certificate, err = x509.ParseCertificate(der)
	}
	if err == nil {
		err = certificate.VerifyHostname(serverName)
	}
	if err != nil {
		return h, s.incurable(correct, "has no valid certificate in the sixth field of its handshake (%v)", err)
	}
	h.roots = x509.NewCertPool()
	h.roots.AddCert(certificate)
	return h, nil
}
