"""Logging: one JSON line per message on stderr, with hclog's keys (rule L7).

The broker forwards them to its own log. A separate thread writes them from a bounded queue, so a
stalled or dead broker never blocks the process; lines are dropped instead.
"""

import datetime
import json
import os
import queue
import sys
import threading

_lines = queue.Queue(maxsize=1024)
_LEVELS = ("trace", "debug", "info", "warn", "error")
_lowest = _LEVELS.index("info")


def start():
    """Starts the writer; the broker sets the level."""
    global _lowest
    level = os.environ.get("QUORATE_PLUGIN_LOG_LEVEL", "info").lower()
    _lowest = _LEVELS.index(level) if level in _LEVELS else _lowest
    threading.Thread(target=_write, name="logs", daemon=True).start()


def _write():
    broken = False
    while True:
        line = _lines.get()
        try:
            if not broken:
                sys.stderr.write(line)
                sys.stderr.flush()
        except OSError:
            broken = True  # the reader is gone; Python ignores SIGPIPE
        finally:
            _lines.task_done()


def flush(seconds: float) -> None:
    """Waits briefly for queued lines to be written."""
    waiter = threading.Thread(target=_lines.join, daemon=True)
    waiter.start()
    waiter.join(seconds)


def log(level, message, **fields):
    """Logs a constant message, with variable data in fields."""
    if _LEVELS.index(level) < _lowest:
        return
    now = datetime.datetime.now().astimezone().isoformat(timespec="microseconds")
    line = {"@level": level, "@message": message, "@timestamp": now, "@module": "python-solo", **fields}
    try:
        _lines.put_nowait(json.dumps(line, default=str) + "\n")
    except queue.Full:
        pass
