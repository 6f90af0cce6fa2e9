// Package checkquorum sees to it that no log acknowledges anything without most of its members, whatever its backend.
//
// A backend that replicates among the members needs their majority for each commit. A backend on an external store does not:
// one node can lead by itself, on the right store or on a copy. Its leader therefore asks the members' brokers whether their
// backends name it as the leader of its term, and keeps asking. It counts as the leader for one lease from each question that
// a majority has confirmed. Commits do not wait for the questions.
//
// A broker has one [Witness], which answers for all its logs. Each log has a [Guard], and is used through [Guard.Wrap]. Without
// a majority, the wrapped log looks like one that has no leader, which all its users already handle.
//
// A leader that loses its members may still acknowledge for the rest of its lease.
package checkquorum
