package outputfile

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

const (
	// readerWait is how long a named pipe may be without a reader, so that an unattended backup fails instead of hanging.
	readerWait = 15 * time.Second
	readerPoll = 20 * time.Millisecond
)

func (f *File) writeDirectly(ctx context.Context, flags int, content []byte) error {
	out, err := f.open(ctx, flags)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = out.SetDeadline(time.Now()) })() // not every file has deadlines
	_, err = out.Write(content)
	return errors.Join(err, out.Close())
}

// open opens a pipe only once it has a reader. It polls, because a blocking open cannot be interrupted.
func (f *File) open(ctx context.Context, flags int) (*os.File, error) {
	if f.old == nil || f.old.Mode()&fs.ModeNamedPipe == 0 {
		return os.OpenFile(f.path, flags|syscall.O_NOCTTY, 0)
	}
	ctx, cancel := context.WithTimeout(ctx, readerWait)
	defer cancel()
	for {
		pipe, err := os.OpenFile(f.path, flags|syscall.O_NONBLOCK, 0)
		if err == nil && pipe.SetDeadline(time.Time{}) != nil { // on macOS, Go cannot wait for a named pipe
			if err := syscall.SetNonblock(int(pipe.Fd()), false); err != nil {
				return nil, errors.Join(err, pipe.Close())
			}
		}
		if !errors.Is(err, syscall.ENXIO) {
			return pipe, err
		}
		if !sleep.For(ctx, readerPoll) {
			return nil, errors.New("no process reads this pipe; start the reader first")
		}
	}
}
