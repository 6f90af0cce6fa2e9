// Package upgrade holds released versions against the current one: the data
// directories that they wrote are opened whole, and a cluster of their nodes is
// upgraded while it is used, and downgraded again before its feature level is raised.
//
// testdata/VERSION has what that version wrote. Running nodes of it are built from
// its commit, which needs the repository's history.
//
// The tests have the build tag integration. With -record they record what the released version finds in its own data,
// instead.
package upgrade
