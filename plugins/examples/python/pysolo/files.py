"""Atomic file writes."""

import fcntl
import os

from .errors import Failure, pb


def storage_failed(what, error):
    """Returns a storage error, after which the process must exit (rule S2)."""
    return Failure(pb.ERROR_CODE_STORAGE_FAILED, "%s: %s" % (what, error))


def sync(fd, data_only=False):
    """Makes a file durable. On macOS, fsync would leave the data in the disk's cache."""
    if hasattr(fcntl, "F_FULLFSYNC"):
        fcntl.fcntl(fd, fcntl.F_FULLFSYNC)
    elif data_only:
        os.fdatasync(fd)
    else:
        os.fsync(fd)


def sync_dir(path):
    """Makes a directory's entries durable."""
    fd = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        sync(fd)
    finally:
        os.close(fd)


def publish(draft, path):
    """Syncs a temporary file, renames it to path and syncs the directory."""
    fd = os.open(draft, os.O_RDONLY)
    try:
        sync(fd)
    finally:
        os.close(fd)
    os.rename(draft, path)
    sync_dir(os.path.dirname(path))
