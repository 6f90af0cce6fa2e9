package quota

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	// maxDebts bounds a bucket's memory when clients reconnect instead of pausing.
	maxDebts = 1024
	// maxPause is the longest pause that throttle_time_ms can express.
	maxPause = math.MaxInt32 * time.Millisecond
)

// bucket is a token bucket that can be overdrawn. Each connection owes what it overdrew, and the
// rate is divided equally among the debtors. Busy connections therefore get equal shares whatever
// the size of their requests, and idle ones take nothing.
type bucket struct {
	rate, burst float64
	updated     time.Time
	credit      float64 // 0 while there are debts
	debts       []debt  // sorted by amount, smallest first
}

type debt struct {
	conn   uint64
	amount float64
}

// advance adds the tokens earned since the last update. They pay off debts first, and the rest
// becomes credit.
func (b *bucket) advance(now time.Time) {
	if !now.After(b.updated) {
		return
	}
	earned := b.rate * now.Sub(b.updated).Seconds()
	b.updated = now
	owing := b.debts[:0]
	for i, d := range b.debts {
		paid := min(d.amount, earned/float64(len(b.debts)-i))
		earned -= paid
		if paid < d.amount {
			owing = append(owing, debt{d.conn, d.amount - paid})
		}
	}
	b.debts, b.credit = owing, min(b.credit+earned, b.burst)
}

// charge records usage and returns how long the connection needs to pay off its debt at its
// current share.
func (b *bucket) charge(conn uint64, amount float64) time.Duration {
	covered := min(amount, b.credit)
	b.credit -= covered
	owed := amount - covered
	at := slices.IndexFunc(b.debts, func(d debt) bool { return d.conn == conn })
	if at < 0 && len(b.debts) == maxDebts {
		at = 0 // the newcomer takes over the smallest debt
	}
	if at >= 0 {
		owed += b.debts[at].amount
		b.debts = slices.Delete(b.debts, at, at+1)
	}
	if owed <= 0 {
		return 0
	}
	at, _ = slices.BinarySearchFunc(b.debts, owed, func(d debt, amount float64) int { return cmp.Compare(d.amount, amount) })
	b.debts = slices.Insert(b.debts, at, debt{conn, owed})
	// Other debtors are assumed to stay busy, but only for a second beyond their total debt:
	// if they leave, the unused rate then fits into the burst.
	seconds := min(owed*float64(len(b.debts))/b.rate, -b.balance()/b.rate+1, maxPause.Seconds())
	return time.Duration(seconds * float64(time.Second))
}

// forgive caps a connection's debt at the amount that its share pays off within period, and reports
// whether it has a debt.
func (b *bucket) forgive(conn uint64, period time.Duration) bool {
	at := slices.IndexFunc(b.debts, func(d debt) bool { return d.conn == conn })
	if at < 0 {
		return false
	}
	if limit := b.share() * period.Seconds(); b.debts[at].amount > limit {
		b.debts = slices.Delete(b.debts, at, at+1)
		b.charge(conn, limit)
	}
	return true
}

// share is the rate at which each debt is paid.
func (b *bucket) share() float64 { return b.rate / float64(max(1, len(b.debts))) }

func (b *bucket) balance() float64 {
	sum := b.credit
	for _, d := range b.debts {
		sum -= d.amount
	}
	return sum
}
