// Package filecache keeps a bounded number of files open. A broker with ten thousand partitions
// has more segments than a process may have descriptors, and uses few of them at a time.
//
// A [File] is opened when it is first used. When more files are open than the cache's limit, the
// least recently used ones are closed, and opened again on demand. A file stays open while an
// operation or a [Handle] uses it.
//
// A file with unsynced writes is synced before it is closed, because the kernel may report a
// failed write only to descriptors that were open at the time. If that sync fails, the file stays
// open and returns the error from every later write and sync, so that its owner learns of it.
//
// [File.Append] collects small appends in the open file's tail, a buffer that readers see as part of
// the file. The cache's owner calls [Cache.FlushSlow] periodically.
//
// In a burst, [File.WriteBack] routes a file's appends to the cache's pool instead. They are written from there, past the
// page cache, and stay for readers until newer appends need the room (ADR 0012).
//
// All methods are safe for concurrent use.
package filecache
