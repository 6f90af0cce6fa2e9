//go:build ignore

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/queue"
	"github.com/quorate/quorate/consensus/sdk/snapshot"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

// group is one replica's view of a log. It implements consensus.Group and consensus.Retirer.
type group struct {
	db        *database
	id        string
	self      uint64
	lease     time.Duration
	retain    uint64 // entries that stay behind a snapshot
	proposals *queue.Queue[proposal]
	wish      *snapshot.Wish
	life      context.Context // ends with Close
	close     func()

	row        watched.Value[*logRow] // the newest that this replica has seen
	leadership watched.Value[consensus.Leadership]
	problem    watched.Value[error]

	mu        sync.Mutex // orders the changes of row, leadership and these fields
	termBegan time.Time  // when this replica learned of the term
	reign     *reign     // the last term that this replica has led
}

func newGroup(db *database, id string, cfg consensus.StartConfig, tuning consensus.GroupTuning, closed func()) *group {
	life, stop := context.WithCancel(context.Background())
	g := &group{
		db: db, id: id, self: cfg.ReplicaID, lease: cmp.Or(cfg.Timing.ElectionTimeout, consensus.DefaultTiming().ElectionTimeout),
		retain: cmp.Or(tuning.RetainEntries, 1000), proposals: queue.New[proposal](int(limits.MaxInflightProposals)),
		wish: snapshot.NewWish(tuning), life: life, close: func() { stop(); closed() }, termBegan: time.Now(),
	}
	g.row.Set(&logRow{First: 1})
	go g.proposals.Run(g.append)
	return g
}

func (g *group) open(ctx context.Context, spec consensus.GroupSpec) error {
	if spec.Mode == consensus.OpenBootstrap {
		var replicas []uint64
		for _, m := range spec.Members {
			replicas = append(replicas, m.ReplicaID)
		}
		err := g.exec(ctx, `INSERT INTO quorate_logs (id, members, holders, leader) VALUES ($1, $2, $3, ($3::bigint[])[1])
			ON CONFLICT DO NOTHING`, spec.Members, replicas)
		if err != nil {
			return err
		}
	}
	row, err := g.refresh(ctx)
	if spec.Mode == consensus.OpenJoin && errors.Is(err, consensus.ErrGroupNotFound) {
		return nil // with fixed members, a broker joins only to destroy a group
	}
	if err == nil {
		member := slices.ContainsFunc(row.Members, func(m consensus.Member) bool { return m.ReplicaID == g.self })
		go g.run(member && spec.Mode != consensus.OpenJoin)
	}
	return err
}

// exec runs a statement whose first parameter is the log's id.
func (g *group) exec(ctx context.Context, sql string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	_, err := g.db.data.Exec(ctx, sql, append([]any{g.id}, args...)...)
	return unreachable(err)
}

// query is like exec, for a statement that returns the log's row. The row is nil if the statement's condition failed.
func (g *group) query(ctx context.Context, timeout time.Duration, sql string, args ...any) (row *logRow, _ error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch err := g.db.data.QueryRow(ctx, sql, append([]any{g.id}, args...)...).Scan(&row); {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, nil
	case err != nil:
		return nil, unreachable(err)
	}
	g.observe(row)
	return row, nil
}

// refresh reads the log's row from the database.
func (g *group) refresh(ctx context.Context) (*logRow, error) {
	row, err := g.query(ctx, statementTimeout, `SELECT to_json(l) FROM quorate_logs l WHERE id = $1`)
	if err == nil && row == nil {
		err = fmt.Errorf("%w: the database has no log %s; check the option url", consensus.ErrGroupNotFound, g.id)
	}
	return row, err
}

// observe publishes a row, unless a newer one has overtaken it.
func (g *group) observe(row *logRow) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if seen := g.seen(); row.Last < seen.Last || row.Snapshot < seen.Snapshot {
		return
	}
	g.row.Set(row)
	g.wish.Update(func() (committed, snapshot, bytes uint64) { return row.Last, row.Snapshot, row.Bytes })
	if now, _ := g.leadership.Get(); row.Term > now.Term {
		g.termBegan = time.Now()
		g.follow(row.Term, row.Leader)
	}
}

func (g *group) seen() *logRow {
	row, _ := g.row.Get()
	return row
}

func (g *group) Members() consensus.Membership {
	return consensus.Membership{Members: g.seen().Members}
}

func (g *group) Status() consensus.Status {
	lead, _ := g.leadership.Get()
	row := g.seen()
	return consensus.Status{Leadership: lead, FirstIndex: row.First, LastIndex: row.Last, CommitIndex: row.Last, SnapshotIndex: row.Snapshot}
}

// LoopAge leaves out the wait for the database, because a restart of the plugin would not end it.
func (g *group) LoopAge() (loop, sync time.Duration) {
	return max(0, g.proposals.Age()-statementTimeout), 0
}

func (g *group) Close() error {
	g.close()
	g.proposals.Close()
	return nil
}

// Destroy releases the log. The last replica to do so deletes it (rule E4).
func (g *group) Destroy() error {
	return errors.Join(g.Close(),
		g.exec(context.Background(), `UPDATE quorate_logs SET holders = array_remove(holders, $2) WHERE id = $1`, g.self),
		g.exec(context.Background(), `DELETE FROM quorate_logs WHERE id = $1 AND holders = '{}'`))
}

// Retire deletes a log that has ended. The foreign keys take its entries, its snapshot and its lease along.
func (g *group) Retire() error {
	return errors.Join(g.Close(), g.exec(context.Background(), `DELETE FROM quorate_logs WHERE id = $1`))
}
