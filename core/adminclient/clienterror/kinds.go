package clienterror

import (
	"errors"
	"io"
	"net"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// IsUnavailable reports whether err comes from a broker that is down, or from a role that is moving to another broker.
func IsUnavailable(err error) bool {
	if err == nil || errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID) {
		return false
	}
	op, network := errors.AsType[*net.OpError](err)
	return network && op.Op == "dial" || kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err)
}

// HasMembers reports whether a commit from outside a group was refused because the group has members.
func HasMembers(err error) bool {
	return errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.RebalanceInProgress)
}

// IsHangUp reports whether the other end accepted a connection, and then closed it.
func IsHangUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}
