// Package upgrade tests released versions against the current version. Their data directories must
// open intact, and their backups must restore. A cluster of their nodes is upgraded under load, and downgraded before its
// feature level is raised. Only after that does it switch its backend, or replicate topics with one.
//
// testdata/VERSION holds the data written by that version. The version's binary is built from its
// commit, which requires the repository's history, and is kept in bin/releases. Only the tier dist needs it.
//
// The tests need the integration build tag. With -record, they instead record what the released version reads from its
// own data.
package upgrade
