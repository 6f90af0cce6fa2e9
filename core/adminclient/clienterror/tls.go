package clienterror

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
)

// TLSReason explains a handshake failure and names the flag that helps. It returns "" for other errors.
func TLSReason(err error) string {
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "its certificate is signed by an unknown authority: name it with --tls-ca"
	}
	if name, ok := errors.AsType[x509.HostnameError](err); ok {
		return fmt.Sprintf("its certificate is not for %s: pass its name with --tls-server-name", name.Host)
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		return "its certificate is not valid: " + invalid.Error()
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return "it does not use TLS: omit the --tls flags"
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" { // how crypto/tls reports an alert
		if strings.Contains(op.Err.Error(), "certificate required") {
			return "it requires a client certificate: give one with --tls-cert and --tls-key"
		}
		return "it refused the handshake: " + strings.TrimPrefix(op.Err.Error(), "tls: ")
	}
	return ""
}
