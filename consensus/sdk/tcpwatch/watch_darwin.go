package tcpwatch

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// watch leaves the work to the kernel, whose limit on retransmissions does not apply to a closed window. It can fail
// only on a broken socket, which its user notices.
func watch(socket *net.TCPConn) {
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_RXT_CONNDROPTIME, int(patience/time.Second))
		})
	}
}
