"""An unexpected exception prints its traceback and ends the process with exit code 70.

Otherwise gRPC would reduce it to one line, and a thread would die while the process looks healthy.
"""

import os
import sys
import threading
import traceback
from typing import NoReturn

from . import logs
from .errors import EXIT_BUG

_GRACE = 2.0  # seconds for writing to stderr, which a stalled broker may not read
_crashing = threading.Lock()  # never released, so that only the first bug is printed


def watch_threads() -> None:
    """Makes an exception that ends any thread a crash."""

    def ended(args: threading.ExceptHookArgs) -> None:
        if isinstance(args.exc_value, Exception):
            crash(args.exc_value)

    threading.excepthook = ended


def crash(error: BaseException) -> NoReturn:
    """Prints the traceback as plain text, which quorate recognizes, and exits."""
    _crashing.acquire()
    try:
        threading.Timer(_GRACE, os._exit, [EXIT_BUG]).start()
        logs.flush(0.1)
        sys.stderr.write("".join(traceback.format_exception(type(error), error, error.__traceback__)))
        sys.stderr.flush()
    finally:
        os._exit(EXIT_BUG)
