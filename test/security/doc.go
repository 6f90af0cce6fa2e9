// Package security tests authentication with real clients against real nodes, and runs the
// steps of docs/security.md as they are written. The tests need the build tag integration:
//
//	test/run.sh security
package security
