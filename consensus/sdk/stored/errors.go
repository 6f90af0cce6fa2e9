package stored

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
)

// Brokers of release 06776868 recognize a loss by the words of errLost and errNoLog, instead of by its kind.
var (
	errLost  = errors.New("the store has lost the entries")
	errNoLog = errors.New("the store no longer has the log")
)

var (
	errDamaged = errors.New("it is damaged")
	errFormat  = errors.New("it has the format of a newer SDK")
)

// kindOf returns the kind of a failed use of the store (rule E3).
func kindOf(err error) consensus.StoreProblemKind {
	switch given := consensus.StoreProblemKindOf(err); {
	case given != "":
		return given
	case errors.Is(err, errDamaged):
		return consensus.StoreDamaged
	case errors.Is(err, errLost), errors.Is(err, errNoLog):
		return consensus.StoreLost
	case errors.Is(err, errFormat): // the store is not at fault
		return ""
	default:
		return consensus.StoreUnreachable
	}
}

// failedWrite gives the error of a write its kind, unless the driver has. The store has just answered a read, so it counts as
// unreachable only if the connection has failed. late reports that the write's time limit has passed.
func failedWrite(err error, late bool) error {
	_, disconnected := errors.AsType[net.Error](err)
	switch {
	case consensus.StoreProblemKindOf(err) != "":
		return err
	case late:
		return consensus.StoreSlow.Wrap(err)
	case disconnected, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return consensus.StoreUnreachable.Wrap(err)
	default:
		return consensus.StoreRefusing.Wrap(err)
	}
}

// unreachable marks an error as an outage, after which the host repeats its call (rule E3). It keeps only the text and the kind,
// because an error of the contract within a driver's error would change what the host does.
func unreachable(err error) error {
	return kindOf(err).Wrap(fmt.Errorf("%w: %s", consensus.ErrStoreUnreachable, err.Error()))
}

// forHost returns the error of the contract that stands for a failed use of the store.
func forHost(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errNoLog):
		return consensus.StoreLost.Wrap(fmt.Errorf("%w: %w", consensus.ErrGroupNotFound, err))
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
