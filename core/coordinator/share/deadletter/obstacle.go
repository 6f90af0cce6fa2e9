package deadletter

import (
	"fmt"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// Obstacle says why dead letters were not written. Some of them may have been written nevertheless.
type Obstacle struct {
	Cause  adminrpc.LetterCause
	Topic  string // that Cause concerns
	Detail string `json:",omitempty"`
}

// obstacleOf returns an obstacle whose detail is the text of an error.
func obstacleOf(cause adminrpc.LetterCause, topic string, err error) *Obstacle {
	detail := err.Error()
	if message := protocol.MessageOf(err); message != nil {
		detail = *message
	}
	return &Obstacle{Cause: cause, Topic: topic, Detail: fmt.Sprintf("%.300s", detail)}
}
