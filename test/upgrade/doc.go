// Package upgrade tests this version against released ones.
//
// The gate runs this version on the samples in testdata, which every release has written. Their data directories must be
// migrated whole, and their archives and backups must restore.
//
// The tier dist also runs the previous release, which is the only one that may share a cluster with this version. It tests
// a rolling upgrade, a rollback, and the refusal to join a cluster of a lower feature level. That release is built from its
// commit, which requires the repository's history, and is kept in bin/releases.
//
// The tests need the integration build tag.
package upgrade
