package conformance

import (
	"bytes"
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// openWatch notices that any process opens one file. It needs no help from a plugin, so it works in any
// language. One goroutine uses it.
type openWatch struct {
	fd   int // -1 if there is none
	name string
	seen bool
}

// watchOpens watches a file that need not exist yet. If the kernel refuses, the file counts as opened: the plugin has
// then promised to check it by creating faults.Armed.
func watchOpens(dir, name string) *openWatch {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return &openWatch{fd: -1, seen: true}
	}
	_, err = unix.InotifyAddWatch(fd, dir, unix.IN_OPEN)
	return &openWatch{fd: fd, name: name, seen: err != nil}
}

func (w *openWatch) opened() bool {
	var buffer [4096]byte
	for !w.seen && w.fd >= 0 {
		n, err := unix.Read(w.fd, buffer[:])
		if err != nil {
			break // no more events
		}
		for events := buffer[:n]; len(events) > 0; {
			const header = unix.SizeofInotifyEvent // it ends with the length of the padded name
			end := header + binary.NativeEndian.Uint32(events[header-4:])
			w.seen = w.seen || string(bytes.TrimRight(events[header:end], "\x00")) == w.name
			events = events[end:]
		}
	}
	return w.seen
}

func (w *openWatch) close() {
	if w.fd >= 0 {
		_ = unix.Close(w.fd) // it has no data to lose
		w.fd = -1
	}
}
