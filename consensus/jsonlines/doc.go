// Package jsonlines makes a backend of a program, in any language, that reads and writes lines of JSON. The program is an
// algorithm for package replicated, or a store's driver for package stored. docs/plugins/lines.md defines the format.
//
// A host starts its own executable as the bridge, which calls [Serve]. The bridge is an ordinary plugin with one child
// process. It exits with code 70 when that child dies, hangs or answers nonsense, so the host restarts both.
//
// Tools that test a program within their own process call [Start].
package jsonlines
