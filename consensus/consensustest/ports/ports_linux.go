package ports

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
)

// hold locks a port by binding an abstract socket named after it. The socket is scoped to the network namespace, like
// the port, and disappears with its process. hold returns nil if the lock is taken.
func hold(port int) (io.Closer, error) {
	l, err := net.Listen("unix", fmt.Sprintf("@quorate-test-port-%d", port))
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("hold port %d: %w", port, err)
	}
	return l, nil
}

// ephemeral returns the first and last ephemeral port.
func ephemeral() (first, last int) {
	data, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err != nil {
		return defaultFirst, defaultLast
	}
	if _, err := fmt.Sscan(string(data), &first, &last); err != nil {
		return defaultFirst, defaultLast
	}
	return first, last
}
