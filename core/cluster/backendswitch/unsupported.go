package backendswitch

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
)

// unsupportedError is a consensus.ErrUnsupported that tells the operator what to do instead.
type unsupportedError string

func (e unsupportedError) Error() string { return string(e) }
func (unsupportedError) Unwrap() error   { return consensus.ErrUnsupported }

// hasFixedMembers reports whether a backend says that its members cannot change.
func hasFixedMembers(d consensus.Description) bool {
	return !slices.Contains(d.Capabilities, consensus.CapLearners)
}

// explainChange adds the way out to a refusal by a backend with fixed members. It returns any other error unchanged.
func (k *link) explainChange(err error, changes []consensus.Change) error {
	if !errors.Is(err, consensus.ErrUnsupported) || !hasFixedMembers(k.Describe()) {
		return err
	}
	advice := "switch to a backend with learners, such as etcd-raft, make the change there, and switch back"
	if slices.ContainsFunc(changes, func(c consensus.Change) bool { return c.Op == consensus.Remove }) {
		advice += "; if the node is permanently gone, run 'quorate broker unregister' for it, and the switch leaves its replica out"
	}
	return unsupportedError(fmt.Sprintf("%s has fixed members: %s", k.Backend, advice))
}

// explainTransfer is like explainChange, for a backend that cannot transfer leadership.
func (k *link) explainTransfer(err error) error {
	if !errors.Is(err, consensus.ErrUnsupported) {
		return err
	}
	return unsupportedError(k.Backend + " cannot transfer leadership: stop the leader's node instead, and the other voters elect a leader")
}
