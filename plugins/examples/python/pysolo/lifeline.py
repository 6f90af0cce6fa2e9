"""The plugin exits with its broker (rule L4) and ignores signals (L5)."""

import fcntl
import os
import signal
import stat
import threading
import time

_POLL = 0.2


def ignore_signals():
    """Ctrl-C and systemd's SIGTERM are for the broker, which then calls Stop."""
    for s in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(s, lambda *_: None)


def _is_read_end(fd: int) -> bool:
    """A launcher may have closed the broker's pipe, and its number then belongs to another file."""
    try:
        access = fcntl.fcntl(fd, fcntl.F_GETFL) & os.O_ACCMODE
        return stat.S_ISFIFO(os.fstat(fd).st_mode) and access != os.O_WRONLY
    except OSError:
        return False


class Lifeline:
    """Calls gone(why) once the broker is considered dead.

    The signs are EOF on the pipe, a change of parent process, or no call within the lease.
    """

    def __init__(self, gone):
        self._gone, self._once = gone, threading.Lock()
        self._lease, self._last_call = 0.0, time.monotonic()
        fd = os.environ.get("QUORATE_PLUGIN_HOST_FD", "")
        if fd.isdigit() and int(fd) > 2 and _is_read_end(int(fd)):
            os.set_inheritable(int(fd), False)
            self._start(self._watch_pipe, int(fd))
        self._start(self._watch_parent, os.getppid())

    def called(self):
        """Records a call from the broker."""
        self._last_call = time.monotonic()

    def lease(self, seconds):
        """Sets how long the broker may be silent; 0 means no lease."""
        self.called()
        self._lease = seconds

    def _start(self, watch, argument):
        threading.Thread(target=watch, args=(argument,), name="lifeline", daemon=True).start()

    def _dead(self, why):
        if self._once.acquire(blocking=False):
            self._gone(why)

    def _watch_pipe(self, fd):
        try:
            while os.read(fd, 1):  # the broker never writes
                pass
        except OSError:
            pass
        self._dead("its end of the pipe was closed")

    def _watch_parent(self, parent):
        last = time.monotonic()
        while True:
            time.sleep(_POLL)
            now = time.monotonic()
            if os.getppid() != parent:
                return self._dead("the parent process changed")
            if now - last > 5 * _POLL:
                self.called()  # this process was suspended, so the broker's calls are still queued
            last = now
            if self._lease and now - self._last_call > self._lease:
                return self._dead("no call came for longer than the lease")
