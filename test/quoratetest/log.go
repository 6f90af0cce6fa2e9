package quoratetest

import (
	"io"
	"strings"
	"sync"
)

// keptLines is how much of the log a failed test shows.
const keptLines = 150

// logTail keeps the newest lines of the nodes' log. Each Write is one line.
type logTail struct {
	mu    sync.Mutex
	copy  io.Writer // may be nil, and need not be safe for concurrent use
	lines [keptLines]string
	next  int
}

func (l *logTail) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines[l.next], l.next = string(line), (l.next+1)%keptLines
	if l.copy != nil {
		return l.copy.Write(line)
	}
	return len(line), nil
}

func (l *logTail) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.lines[l.next:], "") + strings.Join(l.lines[:l.next], "")
}
