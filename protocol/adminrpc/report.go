package adminrpc

// Describe returns a broker's Report.
const Describe Call[struct{}, Report] = "describe"

// Report is what one broker contributes to the cluster's health.
type Report struct {
	Broker int32 `json:"broker"`
	// Error says why the report is incomplete.
	Error string `json:"error,omitempty"`

	Aside   AsideSummary  `json:"aside"`
	Damage  DamageSummary `json:"damage"`
	Tiering Tiering       `json:"tiering,omitzero"`
	Space   Space         `json:"space,omitzero"`
	// Stopped lists the stopped logs that the broker knows of, which need not be its own.
	Stopped []StoppedLog `json:"stopped_logs,omitempty"`
	// DeadLetters lists those that the broker cannot write.
	DeadLetters []BlockedLetters `json:"blocked_dead_letters,omitempty"`
	// Forgotten lists the transactions that the broker has aborted in the last hour, oldest first.
	Forgotten []ForgottenTransaction `json:"forgotten_transactions,omitempty"`
	// Future lists at most MaxRanges of the partitions that the broker leads, of topics that the client may describe.
	Future []FutureTimestamp `json:"future_timestamps,omitempty"`
}
