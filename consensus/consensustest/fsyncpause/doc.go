// Package fsyncpause holds back the syncs of another process, so that a test can see what the process does before its
// data is on disk. It needs neither root nor cooperation from the process, which may be written in any language.
//
// A [Gate] starts the program through [Exec], which installs a seccomp filter, sends the filter's listener to the gate
// and becomes the program. From then on the kernel asks the gate before each fsync, fdatasync, syncfs, sync,
// sync_file_range and msync of the process and its children. An open gate lets them pass; a closed gate keeps them
// waiting until it is opened. [Gate.Delay] makes the disk look slow, and [Gate.Fail] fails the syncs of one file.
//
// The kernel does not ask before a write to a file that was opened with O_SYNC or
// O_DSYNC, nor before operations submitted through io_uring; see [Bypass]. Gates exist
// on Linux 5.5 and newer, on amd64 and arm64.
package fsyncpause

import "errors"

// Command is the first argument of a program that should call [Exec] with its remaining arguments.
const Command = "behind-syncgate"

// ErrUnsupported means that syncs cannot be held back on this system.
var ErrUnsupported = errors.New("system calls can be held back on Linux only, on amd64 and arm64")
