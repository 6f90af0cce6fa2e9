package host

import (
	"bytes"
	"io"
	"regexp"
	"slices"
	"sync"
)

// handshakeStart matches the beginning of a handshake, which may follow text that lacks its newline. It asks for only
// the network or the protocol, so that a handshake with a wrong field is refused at once instead of being logged.
var handshakeStart = regexp.MustCompile(`\d\|[^|]*\|((unix|tcp)\||[^|]*\|[^|]*\|grpc\b)`)

// handshakeFinder takes the handshake line out of a plugin's stdout, and passes on what precedes and follows it.
type handshakeFinder struct {
	complete chan struct{} // closed at the end of the handshake line or of the output
	other    io.WriteCloser

	mu         sync.Mutex
	unfinished []byte // the current line
	seen       greeting
	done       bool
}

// greeting is what a plugin has printed up to its handshake.
type greeting struct {
	handshake string // empty if there is none yet
	lastOther string // the last text before it that is not blank
}

func newHandshakeFinder(other io.WriteCloser) *handshakeFinder {
	return &handshakeFinder{complete: make(chan struct{}), other: other}
}

// Write implements io.Writer.
func (f *handshakeFinder) Write(p []byte) (int, error) {
	_, err := f.other.Write(f.sift(p))
	return len(p), err
}

// sift returns the output that is now known not to be the handshake.
func (f *handshakeFinder) sift(p []byte) (other []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for len(p) > 0 && !f.done {
		part, rest, ended := bytes.Cut(p, []byte{'\n'})
		f.unfinished = append(f.unfinished, part...)
		if size := len(f.unfinished); size > 3*maxLineBytes { // the log needs its start, and the handshake may be its end
			f.unfinished = slices.Delete(f.unfinished, maxLineBytes, size-maxLineBytes)
		}
		if ended {
			other = append(other, f.endLine()...)
		}
		p = rest
	}
	return append(other, p...)
}

// endLine returns the current line without the handshake, and with a newline.
func (f *handshakeFinder) endLine() []byte {
	var other []byte
	other, f.seen = f.seen.after(f.unfinished)
	f.unfinished = nil
	if f.seen.handshake != "" {
		f.finish()
	}
	return append(other, '\n')
}

func (f *handshakeFinder) finish() {
	if !f.done {
		f.done = true
		close(f.complete)
	}
}

// Close implements io.Closer. It ends a last line that lacks its newline.
func (f *handshakeFinder) Close() error {
	f.mu.Lock()
	other := f.endLine()
	f.finish()
	f.mu.Unlock()
	_, _ = f.other.Write(other) // it only logs
	return f.other.Close()
}

// greeting returns what has been printed so far, even on a line that is not complete.
func (f *handshakeFinder) greeting() greeting {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, g := f.seen.after(f.unfinished)
	return g
}

// after returns the part of line that precedes the handshake, and g with that line taken into account.
func (g greeting) after(line []byte) (other []byte, _ greeting) {
	other = line
	if at := handshakeStart.FindIndex(line); at != nil {
		other, g.handshake = line[:at[0]], string(line[at[0]:])
	}
	if text := bytes.TrimSpace(other); len(text) > 0 {
		g.lastOther = string(text[:min(len(text), maxTailBytes)])
	}
	return other, g
}
