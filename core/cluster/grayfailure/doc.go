// Package grayfailure finds the broker that is alive but cannot do its work.
//
// Each broker runs a [Monitor]. It samples the progress of the broker's jobs, and exchanges a [Report] with its peers,
// which also tests the links to them. [Assess] compares the reports and returns a [Verdict]. The package changes
// nothing itself: the controller acts on its own broker's verdict. DESIGN.md explains the rules.
package grayfailure
