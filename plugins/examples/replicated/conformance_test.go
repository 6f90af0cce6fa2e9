package main

import (
	"testing"

	"github.com/quorate/quorate/consensus/consensustest"
)

// TestKit runs the kit in this process, where a debugger and -race work. `quorate plugin verify` also has the
// cases that kill and freeze processes.
//
//test:long -race
func TestKit(t *testing.T) {
	consensustest.Run(t, consensustest.Config{New: newBackend, Level: 3, Topics: true})
}
