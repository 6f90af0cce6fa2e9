-- One row for each log. Every change of a log updates this row, which puts the changes in one order.
CREATE TABLE quorate_logs (
    id       text PRIMARY KEY,          -- the cluster's id and the group's
    members  jsonb NOT NULL,
    holders  bigint[] NOT NULL,         -- the replicas that have not destroyed the group yet
    leader   bigint NOT NULL,           -- the replica that began the term; in term 0, the preferred one
    term     bigint NOT NULL DEFAULT 0,
    first    bigint NOT NULL DEFAULT 1, -- the oldest entry that is kept
    last     bigint NOT NULL DEFAULT 0, -- the newest entry; a sequence would have gaps
    snapshot bigint NOT NULL DEFAULT 0, -- the newest entry that the snapshot covers
    bytes    bigint NOT NULL DEFAULT 0  -- appended since the snapshot was saved
);

CREATE TABLE quorate_entries (
    log      text REFERENCES quorate_logs ON DELETE CASCADE,
    index    bigint,
    term     bigint NOT NULL,
    internal boolean NOT NULL,          -- the no-op that begins a term
    data     bytea,
    PRIMARY KEY (log, index)
);
ALTER TABLE quorate_entries ALTER data SET STORAGE EXTERNAL; -- compression would slow every commit

CREATE TABLE quorate_snapshots (
    log    text PRIMARY KEY REFERENCES quorate_logs ON DELETE CASCADE,
    index  bigint NOT NULL,
    term   bigint NOT NULL,
    format text NOT NULL,
    data   bytea NOT NULL
);

-- A lease only decides when another replica may take over. It is unlogged, so that a renewal waits for no disk.
CREATE UNLOGGED TABLE quorate_leases (
    log     text PRIMARY KEY REFERENCES quorate_logs ON DELETE CASCADE,
    term    bigint NOT NULL,
    expires timestamptz NOT NULL
);

-- PostgreSQL delivers a notification when its transaction commits. That wakes the followers.
CREATE FUNCTION quorate_announce() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    PERFORM pg_notify('quorate', to_json(NEW)::text);
    RETURN NULL;
END $$;
CREATE TRIGGER announce AFTER UPDATE ON quorate_logs FOR EACH ROW EXECUTE FUNCTION quorate_announce();
