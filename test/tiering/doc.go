// Package tiering tests tiered storage with real nodes and real clients. The gate uses a directory as the store, and the
// long tier also SeaweedFS.
package tiering
