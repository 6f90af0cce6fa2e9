// Package server owns the broker's sockets: listeners, TLS, SASL, framing, limits, and the order of
// responses.
//
// Each connection has a reader and a writer goroutine, connected by a bounded ring of
// Config.MaxInflight answers. The reader begins requests in arrival order. The writer waits for the
// answers and sends them in the same order. Work that must happen in order, such as an append,
// therefore belongs in Handler.Begin; work that waits, such as replication or a long poll, belongs
// in the Answer that Begin returns.
//
// New checks the configuration, Listen binds, Run serves until its context ends. All methods of
// Server are safe for concurrent use.
package server
