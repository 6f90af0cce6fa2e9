// Package compare tests `quorate compare` from a user's point of view: it detects backends with a
// planted fault, it measures records on every mechanism, it tells which backends survive a partial
// network failure, it flags nothing when a backend is compared with itself, it fails a build on a
// regression, and its report opens in a browser. Package network runs it on an existing cluster.
// The tests need the integration build tag.
package compare
