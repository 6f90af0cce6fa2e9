//go:build !linux && !darwin

package tcpwatch

import "net"

// watch does nothing: only keep-alive probes find a silent connection here.
func watch(*net.TCPConn) {}
