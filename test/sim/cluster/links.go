package cluster

import "time"

// This file decides what a fault of the network does to a packet.

const (
	narrowBytes = 400 // the largest packet that a narrow link carries
	lossOneIn   = 5   // packets on a lossy link
	// firstTimeout is the least time after which Linux sends a packet again. It doubles with each attempt.
	firstTimeout = 200 * time.Millisecond
)

// portKind is what a firewall can block by itself.
type portKind int

const (
	brokerPorts   portKind = iota // cluster/bind
	metadataPorts                 // of the metadata log's plugins
	topicPorts                    // of the topics' plugins
	portKinds
)

// delay returns the latency of a packet that is sent now to a port.
func (n *network) delay(from, to, port, size int) time.Duration {
	wait := n.cut[from][to].left()
	if betweenBrokers(from, to) && port == clusterPort {
		wait = max(wait, n.blocked[to][brokerPorts].left())
	}
	if size > narrowBytes {
		wait = max(wait, ailing(&n.narrow, from, to))
	}
	switch {
	case wait == 0:
		if betweenBrokers(from, to) {
			wait = n.distance
		}
		return wait + n.losses(from, to, size) + n.seed.latency(wireLatency, from, to, size)
	case n.backsOff:
		resent := firstTimeout
		for resent < wait {
			resent = 2*resent + firstTimeout
		}
		return resent
	}
	return wait + n.seed.latency(retransmission, from, to, size)
}

// losses returns the time that passes until a lossy link carries a packet.
func (n *network) losses(from, to, size int) (resent time.Duration) {
	left := ailing(&n.lossy, from, to)
	for try := 0; resent < left && n.seed.draw(time.Microsecond, from, to, size, try)%lossOneIn == 0; try++ {
		resent = 2*resent + firstTimeout
	}
	return min(resent, left)
}

// connected reports whether small messages pass in both directions now.
func (n *network) connected(a, b int) bool {
	if ailing(&n.lossy, a, b) > 0 && n.seed.draw(firstTimeout, min(a, b), max(a, b))%lossOneIn == 0 {
		return false
	}
	return a == b || n.cut[a][b].left() == 0 && n.cut[b][a].left() == 0
}

func betweenBrokers(a, b int) bool { return a != b && a != clientHost && b != clientHost }

// ailing returns for how long a fault of either host affects the link between them.
func ailing(hosts *[guestHost + 1]period, a, b int) time.Duration {
	if !betweenBrokers(a, b) {
		return 0
	}
	return max(hosts[a].left(), hosts[b].left())
}
