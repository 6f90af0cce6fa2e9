"""A group's log file. All numbers are little-endian:

    header   magic (8), salt (8), base (8): the file's length when it was first written
    records  crc32 (4) over the salt and the rest, length of data (4), durable (8),
             index (8), term (8), internal (1), data

durable is the length of the file that was on stable storage when the record was written. It
distinguishes a torn tail from corruption (rule S3): a bad record is treated as torn, and truncated,
only if neither base nor any later intact record shows that it was once durable.
"""

import array
import collections
import mmap
import os
import struct
import zlib

from .files import publish, storage_failed, sync

_MAGIC = b"qpysolo1"
_HEADER = struct.Struct("<8s8sQ")
_RECORD = struct.Struct("<IIQQQB")
_BODY = struct.Struct("<IQQQB")
_DURABLE, _DURABLE_AT = struct.Struct("<Q"), 8  # the durable field and its offset in a record

Entry = collections.namedtuple("Entry", "index term internal data")


class Journal:
    """The entries first, first+1, ... in a file. Only their positions are kept in memory.

    One thread appends. Any thread may read up to the value of last that it has observed. The file
    is closed when the last reference to the journal is dropped, so a reader can keep using a
    replaced journal.
    """

    def __init__(self, path, first, salt, file, end, begins):
        self.path, self.first, self.end = path, first, end
        self._salt, self._file, self._begins = salt, file, begins

    @property
    def last(self):
        return self.first + len(self._begins) - 1

    def read(self, index):
        """Returns the entry at index, which must be in the log. Reads also detect corruption."""
        at = self._begins[index - self.first]
        head = os.pread(self._file.fileno(), _RECORD.size, at)
        _, length, *_ = _RECORD.unpack(head)
        record = head + os.pread(self._file.fileno(), min(length, self.end - at), at + len(head))
        parsed = _parse(record, 0, self._salt)
        if not parsed or parsed[0].index != index:
            raise storage_failed("read %s" % self.path, "entry %d is damaged at byte %d" % (index, at))
        return parsed[0]

    def term_of(self, index):
        """Returns the term of the entry at index, or 0 if it is not in the log."""
        return self.read(index).term if self.first <= index <= self.last else 0

    def append(self, entries):
        """Appends entries and returns once they are durable. An OSError is fatal."""
        records = [_encode(self._salt, self.end, e) for e in entries]
        end = _write(self._file, b"".join(records), self.end)
        sync(self._file.fileno(), data_only=True)
        begin = self.end
        self.end = end
        for record in records:
            self._begins.append(begin)
            begin += len(record)


def _write(file, data, at):
    """Writes data at an offset and returns the end offset."""
    view = memoryview(data)
    while view:
        n = os.pwrite(file.fileno(), view, at)
        view, at = view[n:], at + n
    return at


def _encode(salt, durable, e):
    body = _BODY.pack(len(e.data), durable, e.index, e.term, e.internal) + e.data
    return struct.pack("<I", zlib.crc32(salt + body)) + body


def create(path, first, entries):
    """Writes entries to a temporary journal and renames it to path once it is durable."""
    salt, begins, end = os.urandom(8), array.array("Q"), _HEADER.size
    with open(path + ".tmp", "wb") as f:
        f.write(bytes(_HEADER.size))
        for e in entries:
            begins.append(end)
            end += f.write(_encode(salt, end, e))
        f.seek(0)
        f.write(_HEADER.pack(_MAGIC, salt, end))
    publish(path + ".tmp", path)
    return Journal(path, first, salt, open(path, "r+b", buffering=0), end, begins)


def recover(path, first):
    """Opens the journal at path. If it is empty, first is used as its first index."""
    file = open(path, "r+b", buffering=0)
    if os.fstat(file.fileno()).st_size < _HEADER.size:
        raise storage_failed("recover %s" % path, "the header is missing")
    with mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
        magic, salt, base = _HEADER.unpack_from(data)
        if magic != _MAGIC:
            raise storage_failed("recover %s" % path, "the file was not written by this backend")
        begins, at, index, durable = array.array("Q"), _HEADER.size, None, base
        while record := _parse(data, at, salt):
            entry, known, size = record
            durable = max(durable, known)
            if begins and entry.index != index + 1:
                raise storage_failed("recover %s" % path, "entry %d follows %d" % (entry.index, index))
            first, index = first if begins else entry.index, entry.index
            begins.append(at)
            at += size
        if at < len(data) and _was_durable(data, at, salt, base):
            raise storage_failed("recover %s" % path, "the log is damaged at byte %d" % at)
        tail = data[durable:at]
    if at < base:
        raise storage_failed("recover %s" % path, "the log is cut at byte %d of at least %d" % (at, base))
    os.ftruncate(file.fileno(), at)
    # The previous process may have failed to sync the tail. Linux then marks its pages
    # clean: they can be read, and a sync does not write them. ext4 treats their blocks as
    # initialized only if the pages have left the cache before they are written again.
    if hasattr(os, "posix_fadvise"):
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    _write(file, tail, durable)
    sync(file.fileno())
    return Journal(path, first, salt, file, at, begins)


def _parse(data, at, salt):
    """Returns the record at a byte offset, its durable field and its size, or None."""
    if at + _RECORD.size > len(data):
        return None
    crc, length, durable, index, term, internal = _RECORD.unpack_from(data, at)
    end = at + _RECORD.size + length
    if end > len(data) or zlib.crc32(data[at + 4 : end], zlib.crc32(salt)) != crc:
        return None
    return Entry(index, term, bool(internal), data[at + _RECORD.size : end]), durable, end - at


def _was_durable(data, bad, salt, base):
    """Reports whether a later record proves that the record at offset bad was once intact."""
    if bad < base:
        return True
    for at in range(bad + 1, len(data) - _RECORD.size + 1):
        durable = _DURABLE.unpack_from(data, at + _DURABLE_AT)[0]
        if bad < durable <= at and _parse(data, at, salt):
            return True
    return False
