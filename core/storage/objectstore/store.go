// Package objectstore is the object store beneath tiered storage: named, immutable objects that all brokers can reach.
// It has a store in a directory and one in memory. Package s3 has the store for S3-compatible services.
//
// A store knows nothing of what is in an object. It needs no conditional writes, because no name is reused for other bytes.
package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"time"
)

// ErrNotFound is wrapped in the error for an object that does not exist. A bucket that is missing as a whole is a
// different error.
var ErrNotFound = errors.New("no such object")

// ErrArchived is wrapped in the error for an object that the service has moved to a storage class that cannot be read.
var ErrArchived = errors.New("the object is archived; have the service restore it")

// Store holds objects. Their names are relative paths, such as "a/b/c", and no object's name is a folder of another.
// All methods may run concurrently. The caller sets deadlines and repeats failed calls.
type Store interface {
	// Put stores all that body returns, with a bounded amount of memory. The object is durable when Put returns nil.
	// If body fails, there is no object, and the error wraps that of body. After any other error, the object is either
	// missing or complete. Put does not use body after it has returned.
	Put(ctx context.Context, name string, body io.Reader) error
	// ReadAt fills p with the object's bytes from offset on. If the object ends before that, the error wraps
	// io.ErrUnexpectedEOF.
	ReadAt(ctx context.Context, name string, p []byte, offset int64) error
	// List yields the objects in a folder and all folders below it, in no particular order. A folder ends in a slash,
	// or is empty for the whole store. An error ends the sequence. The caller may delete objects while it iterates.
	List(ctx context.Context, folder string) iter.Seq2[Object, error]
	// Delete removes an object. It succeeds if there is none.
	Delete(ctx context.Context, name string) error
	// AbortUploads frees the unfinished uploads below a folder that were started before the given time. A broker that
	// is killed during Put leaves one, and List does not show it.
	AbortUploads(ctx context.Context, folder string, before time.Time) error
}

// Object describes a stored object.
type Object struct {
	Name     string // including the folder
	Size     int64
	Modified time.Time // by the store's clock
	// Archived is set for a storage class that cannot be read, even while the service keeps a readable copy.
	Archived bool
}

// CheckName returns an error unless name is a relative path that stays inside the store.
func CheckName(name string) error {
	if name == "." || !fs.ValidPath(name) {
		return fmt.Errorf("%q is not a valid object name", name)
	}
	return nil
}

// CheckFolder returns an error unless folder is empty, or a valid name followed by a slash.
func CheckFolder(folder string) error {
	if n := len(folder) - 1; n >= 0 && (folder[n] != '/' || CheckName(folder[:n]) != nil) {
		return fmt.Errorf("%q is not a valid folder of objects", folder)
	}
	return nil
}
