"""A consensus backend for Quorate in Python: one node, a log on one disk.

This is a reference for backend authors in languages other than Go. It implements the rules in
docs/plugins. These files contain everything that consensus/sdk provides in Go:

    handshake.py   cookie, protocol version, AutoMTLS, the handshake line on stdout
    tls_front.py   a TLS proxy in front of gRPC that supports P-521
    logs.py        JSON logging to stderr that a dead broker cannot block
    bugs.py        the traceback and exit code of an unexpected exception
    lifeline.py    detection of a dead broker (pipe, parent, lease); exit codes
    data_dir.py    LOCK and META.json
    journal.py     the log file: durability, torn tails and corruption
    snapshots.py   snapshot files, published atomically
    group.py       one replicated log: term, proposals, delivery
    service.py     the RPCs
    __main__.py    the entry point, which connects the modules
"""
