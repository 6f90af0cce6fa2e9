package stored

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
)

// Brokers recognize the words of errLost and errNoLog, and then advise a restore instead of waiting (rule E3).
var (
	errLost  = errors.New("the store has lost the entries")
	errNoLog = errors.New("the store no longer has the log")
)

var (
	errDamaged = errors.New("it is damaged")
	errFormat  = errors.New("it has the format of a newer SDK")
)

// unreachable marks an error as an outage, after which the host repeats its call (rule E3). It keeps only the text, because
// an error of the contract within a driver's error would change what the host does.
func unreachable(err error) error {
	return fmt.Errorf("%w: %s", consensus.ErrStoreUnreachable, err.Error())
}

// forHost returns the error of the contract that stands for a failed use of the store.
func forHost(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errNoLog):
		return fmt.Errorf("%w: %w", consensus.ErrGroupNotFound, err)
	default:
		return unreachable(err)
	}
}

// sharedError is an error that goroutines share. Unlike a watched.Value it never compares errors, which a driver's type
// may not allow.
type sharedError struct{ err atomic.Pointer[error] }

func (s *sharedError) set(err error) { s.err.Store(&err) }

func (s *sharedError) get() error {
	if err := s.err.Load(); err != nil {
		return *err
	}
	return nil
}
