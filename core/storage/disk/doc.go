// Package disk abstracts the file system for the partition log and the commit log. It provides an
// interface, an implementation backed by the operating system, and helpers for crash-safe writes.
// Package disktest provides an in-memory implementation that loses or tears unsynced data.
//
// Direct writes, write-back, eviction and quotas need Linux. Other systems use os_other.go, and so does
// Linux with the build tag portable.
package disk
