package etcdraft

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"
)

// A replica that is removed usually learns it from its log. If the commit that
// removes it is lost on its way, nobody sends it anything any more. So whoever
// receives a message of a replica that a committed configuration has removed says
// so, on the same connection: the side that was dialled otherwise writes nothing
// behind its answer. Who does not know of notices does not read them.
//
//	notice | magic "QRFT" | version u16 | kind u8 | len u8 | group u64 | data |
//
// Of kind 1, removed, the data is the index of a committed configuration that
// lacks the replica. A kind that is not known is skipped.
const (
	noticeRemoved = 1
	noticePause   = 100 * time.Millisecond // between two of a group
	// maxNotices are written on a connection, and read. They fit into the buffers of one
	// whose other side reads nothing.
	maxNotices = 512
)

type notice struct {
	kind  uint8
	group uint64
	index uint64 // of a configuration; for noticeRemoved
}

func appendNotice(dst []byte, n notice) []byte {
	dst = binary.LittleEndian.AppendUint16(append(dst, helloMagic...), helloVersion)
	dst = append(dst, n.kind, 8)
	dst = binary.LittleEndian.AppendUint64(dst, n.group)
	return binary.LittleEndian.AppendUint64(dst, n.index)
}

func readNotice(r io.Reader) (notice, error) {
	var b [16]byte
	kind, size, err := readHelloStart(r, b[:])
	if err != nil {
		return notice{}, err
	}
	n := notice{kind: kind, group: binary.LittleEndian.Uint64(b[8:])}
	data := make([]byte, size)
	if _, err := io.ReadFull(r, data); err != nil {
		return notice{}, err
	}
	if kind != noticeRemoved {
		return n, nil
	}
	if size < 8 {
		return notice{}, fmt.Errorf("%w: a removal in %d bytes", errNotPeer, size)
	}
	n.index = binary.LittleEndian.Uint64(data)
	return n, nil
}

// notifier writes notices on a connection that a peer has dialled.
type notifier struct {
	conn    net.Conn
	written int
	next    map[uint64]time.Time // by group
}

// removed tells the peer that it was removed from a group. What cannot be written
// is not worth the connection: the peer asks again.
func (n *notifier) removed(group, index uint64) {
	now := time.Now()
	if n.written == maxNotices || now.Before(n.next[group]) {
		return
	}
	if n.next == nil {
		n.next = make(map[uint64]time.Time)
	}
	n.next[group] = now.Add(noticePause)
	n.written++
	err := n.conn.SetWriteDeadline(now.Add(noticePause))
	if err == nil {
		_, err = n.conn.Write(appendNotice(nil, notice{noticeRemoved, group, index}))
	}
	if err != nil {
		n.written = maxNotices // half of one may have left
	}
}

// heed reads the notices of a peer that was dialled until the connection ends, or the
// peer has written more than it may: each one is a call of the group's loop.
func (t *transport) heed(conn net.Conn, peer uint64) {
	r := bufio.NewReaderSize(conn, 512)
	for range maxNotices {
		n, err := readNotice(r)
		if err != nil {
			if t.ctx.Err() == nil {
				t.log.Debug("no more notices of a peer", "peer", peer, "error", err)
			}
			return
		}
		if n.kind != noticeRemoved {
			continue
		}
		if g := t.host.group(n.group); g != nil {
			g.inbox.call(func(l *loop) { l.removal.learn(l.node, peer, n.index) })
		}
	}
}
