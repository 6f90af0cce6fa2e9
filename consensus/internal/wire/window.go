package wire

// HTTP/2 flow-control windows between host and plugin, in bytes, per stream and per
// connection. Fixing them disables gRPC's bandwidth estimation, which would add a ping and
// a window update to every message on a quiet stream.
const (
	StreamWindow = 1 << 20
	ConnWindow   = 8 << 20
)
