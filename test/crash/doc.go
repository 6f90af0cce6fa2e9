// Package crash cuts the power under a real node: its data is on a file system that loses unsynced writes. The tests
// need the build tag integration, FUSE and permission to mount.
package crash
