//go:build ignore

package main

import (
	"os"
	"testing"

	"github.com/quorate/quorate/consensus/consensustest/storetest"
)

func TestStore(t *testing.T) {
	options := os.Getenv("OPTIONS")
	if options == "" {
		t.Skip("set OPTIONS to the backend's options, as README.md shows")
	}
	storetest.Run(t, driver, options)
}
