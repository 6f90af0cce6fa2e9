// Package election chooses the leader of a partition that has none, from what its replicas say about their logs.
//
// The metadata names the candidates: the ISR and the ELR. Each of them was given every committed record, but that
// does not show what its disk holds now. A broker therefore sends the controller a [Report] with a [Copy] for each
// such partition, and [Poll.Decide] weighs the copies. The package does no I/O and reads no clock.
package election
