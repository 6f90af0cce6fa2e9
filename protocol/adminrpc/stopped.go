package adminrpc

// StoppedLog is a log that the brokers no longer apply, because its backend has given its replicas different entries.
type StoppedLog struct {
	Loglet  uint64 `json:"loglet,omitempty"` // 0 for the metadata log
	Backend string `json:"backend"`
	// Index is the first at which the replicas are known to differ.
	Index uint64 `json:"index"`
	// Broker has found the difference, and Reason is what it saw.
	Broker int32  `json:"broker"`
	Reason string `json:"reason"`
}
