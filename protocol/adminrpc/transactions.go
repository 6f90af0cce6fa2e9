package adminrpc

import "time"

// ForgottenTransaction is a transaction that a partition's leader has aborted, because no coordinator knew it.
type ForgottenTransaction struct {
	// Topic is empty if the client may not describe it. Only Aborted is set then.
	Topic       string    `json:"topic"`
	Partition   int32     `json:"partition"`
	ProducerID  int64     `json:"producer_id"`
	FirstOffset int64     `json:"first_offset"`
	Aborted     time.Time `json:"aborted"`
}
