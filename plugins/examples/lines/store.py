#!/usr/bin/env python3
"""A store's driver for Quorate, on a shared SQLite file. docs/plugins/lines.md has the format."""

import json
import sqlite3
import sys
import uuid
from typing import Any

PATH = {"name": "path", "type": "string", "default": "quorate.db", "description": "the database's file"}
HELLO = {"format": 1, "kind": "store", "name": "py-store", "version": "0.1.0", "max_value_bytes": 1 << 20}
db: sqlite3.Connection


def answer(r: dict[str, Any]) -> dict[str, Any]:
    global db
    match r["request"]:
        case "hello":
            return {**HELLO, "options": [PATH]}
        case "connect":
            db = sqlite3.connect(r["options"]["path"], autocommit=True)
            db.execute("PRAGMA journal_mode = WAL")
            db.execute("PRAGMA synchronous = FULL")  # a put must be durable when it is answered
            db.execute("CREATE TABLE IF NOT EXISTS kv (key TEXT PRIMARY KEY, version TEXT, value TEXT)")
        case "get":  # values stay in base64
            rows = db.execute("SELECT value, version FROM kv WHERE key = :key", r).fetchall()
            return {"value": rows[0][0], "version": rows[0][1]} if rows else {"error": "missing"}
        case "put":  # one statement compares and writes, so it is atomic
            r["new"] = uuid.uuid4().hex
            create = "INSERT OR IGNORE INTO kv VALUES (:key, :new, :value)"
            replace = "UPDATE kv SET version = :new, value = :value WHERE key = :key AND version = :version"
            changed = db.execute(replace if r["version"] else create, r).rowcount
            return {"version": r["new"]} if changed else {"error": "conflict"}
        case "delete":
            db.execute("DELETE FROM kv WHERE key = :key", r)
        case "list":  # "~" sorts after every character of a key
            found = db.execute("SELECT key FROM kv WHERE key BETWEEN :prefix AND :prefix || '~'", r)
            return {"keys": [key for (key,) in found]}
    return {}


for line in sys.stdin:
    request = json.loads(line)
    try:
        result = answer(request)
    except sqlite3.Error as error:
        result = {"error": str(error)}
    print(json.dumps({"n": request["n"], **result}), flush=True)
