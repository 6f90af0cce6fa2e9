package stored

import (
	"context"
	"errors"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/options"
)

var (
	// ErrMissing is returned by Get for a key that does not exist.
	ErrMissing = errors.New("no such key")
	// ErrConflict is returned by Put if the key does not have the expected version.
	ErrConflict = errors.New("the key has another version")
)

// Store holds values by key. Every call must see the effect of all calls that finished before it began, in any process.
//
// The methods are called concurrently, and must return soon after their context ends. Any error other than ErrMissing and
// ErrConflict counts as an outage, and operators see its text. A Put or a Delete that fails in that way may still take
// effect, even later. The SDK infers the kind of the problem, unless the error has one from consensus.StoreProblemKind.Wrap.
//
// A key has the form CLUSTER/GROUP/NAME. Each part consists of ASCII letters, digits and the characters "-_.". Case
// matters. A value is never empty.
type Store interface {
	// Get returns the newest value of a key and its version, or ErrMissing. The caller keeps the value.
	//
	// A version is any text except "". While the key exists, it must not come back for another value. A checksum of the value
	// will do.
	Get(ctx context.Context, key string) (value []byte, version string, _ error)
	// Put stores a value durably if the key has the given version, and returns the new version. Otherwise it changes nothing,
	// and returns ErrConflict. The version "" means that the key must not exist.
	//
	// The comparison and the write must be one atomic step. Put must not repeat a request that may have reached the store.
	Put(ctx context.Context, key string, value []byte, version string) (newVersion string, _ error)
	// Delete removes a key. A missing key is no error.
	Delete(ctx context.Context, key string) error
	// List returns all keys that begin with prefix, in any order. The prefix has the form "CLUSTER/GROUP/".
	List(ctx context.Context, prefix string) ([]string, error)
}

// Driver describes a backend on a Store. The type O holds its options.
type Driver[O any] struct {
	// Name and Version identify the backend to operators.
	Name, Version string
	// MaxValueBytes is the size of the largest value that Put gets, at least 16 KiB. Larger content is split.
	MaxValueBytes int
	// Options declares the settings, which fill o. It may be nil if there are none.
	Options func(o *O) *options.Set
	// Validate reports what is wrong with the options, without using the network. It may be nil.
	Validate func(o O) []consensus.Diagnostic
	// Connect returns the store, which is used until the process ends. ctx limits only this call.
	//
	// An error counts as an outage, and Connect is called again. Wrap consensus.ErrInvalidArgument around an error that no
	// retry can cure, such as a wrong password.
	Connect func(ctx context.Context, o O) (Store, error)
}
