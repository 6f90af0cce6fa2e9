//go:build ignore

package main

import (
	"context"
	"time"

	"github.com/quorate/quorate/consensus/sdk/stored"
)

// A key has two rows: one with the value, and one with the version 0, which keeps the key from being created twice.
// The version is in the index so that statements can skip old rows, which accumulate during a long pg_dump.
const schema = `CREATE TABLE quorate_store (key text COLLATE "C", version bigint, value bytea, PRIMARY KEY (key, version));
	ALTER TABLE quorate_store ALTER value SET STORAGE EXTERNAL` // compression would slow every commit

func (db database) Get(ctx context.Context, key string) (value []byte, version string, _ error) {
	r, err := db.query(ctx, `SELECT version, value FROM quorate_store WHERE key = $1 ORDER BY version DESC LIMIT 1`, key)
	if err == nil && r.Version == "" {
		err = db.missing(ctx, key)
	}
	return r.Value, r.Version, err
}

// Put takes its versions from the clock. A counter would repeat them after the database has been restored.
func (db database) Put(ctx context.Context, key string, value []byte, version string) (string, error) {
	args := []any{key, time.Now().UnixNano(), value}
	sql := `WITH created AS (INSERT INTO quorate_store VALUES ($1, 0) ON CONFLICT DO NOTHING RETURNING key)
		INSERT INTO quorate_store SELECT key, $2, $3 FROM created RETURNING version`
	if version != "" {
		args = append(args, version)
		sql = `UPDATE quorate_store SET version = greatest(version + 1, $2), value = $3 WHERE key = $1 AND version = $4 RETURNING version`
	}
	r, err := db.query(ctx, sql, args...)
	if err == nil && r.Version == "" {
		err = stored.ErrConflict
	}
	return r.Version, err
}

func (db database) Delete(ctx context.Context, key string) error {
	_, err := db.query(ctx, `DELETE FROM quorate_store WHERE key = $1`, key)
	return err
}

func (db database) List(ctx context.Context, prefix string) ([]string, error) {
	end := prefix + "~" // sorts after every character that a key can have
	r, err := db.query(ctx, `SELECT array_agg(key) AS keys FROM quorate_store WHERE key BETWEEN $1 AND $2 AND version = 0`, prefix, end)
	return r.Keys, err
}
