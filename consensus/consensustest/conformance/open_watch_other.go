//go:build !linux

package conformance

// openWatch is a stub on this platform. It trusts a plugin that has created faults.Armed to check every fault.
type openWatch struct{}

func watchOpens(string, string) *openWatch { return &openWatch{} }

func (*openWatch) opened() bool { return true }

func (*openWatch) close() {}
