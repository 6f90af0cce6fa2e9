package child

import (
	"fmt"
	"io"
	"os"
	"time"
)

// output is a pipe that is read for as long as the program runs, so that no writer blocks.
type output struct {
	read, write *os.File
	copied      chan struct{}
}

func newOutput(to io.WriteCloser) (*output, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("create a pipe for the output: %w", err)
	}
	o := &output{read: read, write: write, copied: make(chan struct{})}
	go func() {
		defer close(o.copied)
		defer to.Close()
		defer read.Close()
		_, _ = io.Copy(to, read) // fails when drain closes the pipe
	}()
	return o, nil
}

// drain waits until the deadline for the end of the output, and discards what comes later.
func (o *output) drain(deadline time.Time) {
	select {
	case <-o.copied:
	case <-time.After(time.Until(deadline)):
		_ = o.read.Close()
	}
}
