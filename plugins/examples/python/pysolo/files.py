"""Atomic file writes."""

import os

from .errors import Failure, pb


def storage_failed(what, error):
    """Returns a storage error, after which the process must exit (rule S2)."""
    return Failure(pb.ERROR_CODE_STORAGE_FAILED, "%s: %s" % (what, error))


def sync_dir(path):
    """Makes a directory's entries durable."""
    fd = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


def publish(draft, path):
    """Syncs a temporary file, renames it to path and syncs the directory."""
    fd = os.open(draft, os.O_RDONLY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)
    os.rename(draft, path)
    sync_dir(os.path.dirname(path))
