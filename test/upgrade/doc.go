// Package upgrade tests released versions against the current one: the data
// directories that they wrote open intact, and a cluster of their nodes is
// upgraded under load, and downgraded again before its feature level is raised.
//
// testdata/VERSION holds the data that the version wrote. Its binary is built from
// its commit, which needs the repository's history.
//
// The tests have the build tag integration. With -record they record what the released version finds in its own data,
// instead.
package upgrade
