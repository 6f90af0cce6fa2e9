//go:build ignore

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/stored"
)

type database struct{ pool *pgxpool.Pool }

var errNoFsync = errors.New("the server runs with fsync=off, so a power cut would lose acknowledged records: set fsync=on in its configuration, and reload or restart it")

func connect(ctx context.Context, s settings) (stored.Store, error) {
	config, err := parseURL(s.url)
	if err != nil {
		return nil, err
	}
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		return nil, err
	}
	db := database{pool}
	// Replicas that start at the same time take turns, and the later ones find the table.
	_, err = db.query(ctx, `DO $$ BEGIN PERFORM pg_advisory_xact_lock(hashtext('quorate'));
		IF to_regclass('quorate_store') IS NULL THEN `+schema+`; END IF; END $$`)
	if err != nil {
		go pool.Close() // it would wait for a server that is silent
	}
	// No retry cures a wrong password (class 28), a missing database, a missing privilege or the server's settings.
	if state := sqlState(err); strings.HasPrefix(state, "28") || state == "3D000" || state == "42501" || errors.Is(err, errNoFsync) {
		err = fmt.Errorf("%w: option url: %w", consensus.ErrInvalidArgument, err)
	}
	return db, err
}

type row struct {
	Version string
	Value   []byte
	Keys    []string
}

// query runs a statement in one round trip, and returns its row, if it has one. Each transaction brings its settings
// along, so they hold behind a pooler and whatever the server's defaults are.
func (db database) query(ctx context.Context, sql string, args ...any) (row, error) {
	var readOnly bool
	var rows []row
	var batch pgx.Batch
	batch.Queue(`BEGIN ISOLATION LEVEL READ COMMITTED`)
	// A reload can turn fsync off at any time. The statement is already on its way then, so the server must refuse it:
	// the value of synchronous_commit is "on" while fsync is, and invalid otherwise.
	batch.Queue(`SELECT current_setting('transaction_read_only')::bool,
		set_config('synchronous_commit', replace(current_setting('fsync'), 'off', 'needs fsync'), true)`).
		QueryRow(func(r pgx.Row) error { return r.Scan(&readOnly, nil) })
	batch.Queue(sql, args...).Query(func(r pgx.Rows) (err error) {
		rows, err = pgx.CollectRows(r, pgx.RowToStructByNameLax[row])
		return err
	})
	batch.Queue(`COMMIT`)
	switch err := db.pool.SendBatch(ctx, &batch).Close(); {
	case sqlState(err) == "22023" && strings.Contains(err.Error(), "needs fsync"):
		return row{}, consensus.StoreRefusing.Wrap(errNoFsync)
	case readOnly: // its rows may be stale
		db.pool.Reset()
		return row{}, consensus.StoreRefusing.Wrap(errors.New("the server is a standby, or read-only"))
	case sqlState(err) == "42P01": // a missing table has no rows
		return row{}, nil
	case err != nil || len(rows) == 0:
		return row{}, err
	}
	return rows[0], nil
}

// missing returns ErrMissing, unless the log exists in the table quorate_logs. An earlier release of this backend keeps
// its logs there. If this executable replaced that one by mistake, the cluster would otherwise think that its log is lost.
func (db database) missing(ctx context.Context, key string) error {
	log, _ := url.PathUnescape(strings.ReplaceAll(key, ".", "%")) // every dot in a key begins an escape
	r, err := db.query(ctx, `SELECT array_agg(relname) AS keys FROM pg_class WHERE oid = to_regclass('quorate_logs')`)
	if len(r.Keys) > 0 {
		r, err = db.query(ctx, `SELECT array_agg(id) AS keys FROM quorate_logs WHERE id || '/head' = $1`, log)
	}
	if len(r.Keys) > 0 {
		return fmt.Errorf("the log %s is in the tables of an earlier project: put its executable back, and then switch to this one", r.Keys[0])
	}
	return cmp.Or(err, stored.ErrMissing)
}

func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}
