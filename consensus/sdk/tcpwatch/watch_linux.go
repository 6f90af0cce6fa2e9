package tcpwatch

import (
	"net"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
)

const (
	checkInterval = 500 * time.Millisecond
	// maxProbes is how many keep-alive or window probes in a row may go unanswered.
	maxProbes = 4
)

// watch checks the socket periodically until it is closed. All sockets are due at the same instants, so that an idle
// process wakes once for them.
func watch(socket *net.TCPConn) {
	time.AfterFunc(time.Until(monotonic.Next(time.Now(), checkInterval)), func() {
		switch info, err := readInfo(socket); {
		case err != nil: // it is closed
		case silent(info):
			_ = socket.SetLinger(0) // discards what is unsent; if that fails, the peer may get it late
			_ = socket.Close()      // its user gets an error
		default:
			watch(socket)
		}
	})
}

// silent reports whether the kernel has backed off beyond patience, which takes about that long. It resets the count of
// retransmissions when any data is acknowledged, and the count of probes at any answer.
func silent(info *unix.TCPInfo) bool {
	return info.Retransmits > 1 && time.Duration(info.Rto)*time.Microsecond >= patience || info.Probes >= maxProbes
}

func readInfo(socket *net.TCPConn) (info *unix.TCPInfo, err error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, err
	}
	if closed := raw.Control(func(fd uintptr) { info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) }); closed != nil {
		return nil, closed
	}
	return info, err
}
