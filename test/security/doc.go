// Package security tests authentication with real clients against real nodes, and runs the
// steps in docs/security.md verbatim. The tests need the integration build tag:
//
//	test/run.sh security
package security
