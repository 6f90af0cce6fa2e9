//go:build ignore

package main

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

//go:embed schema.sql
var schema string

const (
	statementTimeout = 10 * time.Second // for everything but snapshots and leases
	checkTimeout     = 3 * time.Second  // a database that is silent for this long counts as unreachable
	retryPause       = 100 * time.Millisecond
)

// logRow is a row of quorate_logs. Statements and notifications return it as JSON.
type logRow struct {
	ID                                         string
	Members                                    []consensus.Member
	Leader, Term, First, Last, Snapshot, Bytes uint64
}

// database holds the connections. Every change is a single statement, so a replica that freezes holds no lock.
type database struct {
	data    *pgxpool.Pool
	leases  *pgxpool.Pool        // apart, so that a renewal never waits behind large entries
	problem watched.Value[error] // why no notifications arrive
	stop    context.CancelFunc
}

// connect creates the tables if they are missing, and calls changed for each change of a log.
func connect(ctx context.Context, config *pgxpool.Config, changed func(*logRow)) (*database, error) {
	c := config.ConnConfig
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, checkTimeout)
	c.RuntimeParams["synchronous_commit"] = cmp.Or(c.RuntimeParams["synchronous_commit"], "on") // whatever the server's default is
	c.RuntimeParams["default_transaction_isolation"] = "read committed"
	c.RuntimeParams["enable_seqscan"] = "off" // a plan for an empty table would outlive it
	if err := createTables(ctx, c); err != nil {
		// No retry cures a wrong password (class 28), a missing database or a missing privilege.
		if state := sqlState(err); strings.HasPrefix(state, "28") || state == "3D000" || state == "42501" {
			return nil, fmt.Errorf("%w: option url: %w", consensus.ErrInvalidArgument, err)
		}
		return nil, unreachable(err)
	}
	small := config.Copy()
	config.MaxConns, small.MaxConns = 4, 2
	data, dataErr := pgxpool.NewWithConfig(context.Background(), config)
	leases, leasesErr := pgxpool.NewWithConfig(context.Background(), small)
	if err := errors.Join(dataErr, leasesErr); err != nil {
		return nil, err
	}
	life, stop := context.WithCancel(context.Background())
	db := &database{data: data, leases: leases, stop: stop}
	go func() {
		for again := true; again; again = pause(life, retryPause) {
			db.problem.Set(db.listen(life, c, changed))
		}
	}()
	return db, nil
}

func createTables(ctx context.Context, config *pgx.ConnConfig) error {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer hangUp(ctx, conn)
	var exist bool
	if err := conn.QueryRow(ctx, `SELECT to_regclass('quorate_logs') IS NOT NULL`).Scan(&exist); err != nil || exist {
		return err
	}
	// The script is one transaction. Replicas that start at the same time take turns, and the later ones find the tables.
	if _, err = conn.Exec(ctx, "SELECT pg_advisory_xact_lock(hashtext('quorate'));"+schema); sqlState(err) == "42P07" {
		return nil
	}
	return err
}

// listen passes on notifications until its connection breaks. A group catches up on those that it has missed when it
// next looks at the lease.
func (db *database) listen(ctx context.Context, config *pgx.ConnConfig, changed func(*logRow)) error {
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer hangUp(ctx, conn)
	if _, err := conn.Exec(ctx, `LISTEN quorate`); err != nil {
		return err
	}
	db.problem.Set(nil)
	for {
		n, err := conn.WaitForNotification(ctx)
		if err != nil {
			return err
		}
		var row logRow
		if err := json.Unmarshal([]byte(n.Payload), &row); err != nil {
			return fmt.Errorf("read a notification: %w", err)
		}
		changed(&row)
	}
}

// close does not wait for a database that is silent.
func (db *database) close() {
	db.stop()
	go db.data.Close()
	go db.leases.Close()
}

func hangUp(ctx context.Context, conn *pgx.Conn) { _ = conn.Close(ctx) } // it has nothing to commit

func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// unreachable marks an error as an outage, after which the broker tries again (rule E3).
func unreachable(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", consensus.ErrStoreUnreachable, err)
}

// pause waits for d, and reports false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
