package main

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus"
)

// Read obeys the orders swap and drop. The log itself stays as it is.
func (g *group) Read(from uint64, maxBytes int) (entries []consensus.Entry, commit uint64, next <-chan struct{}, err error) {
	entries, commit, next, err = g.fullGroup.Read(from, maxBytes)
	if len(entries) == 0 {
		return entries, commit, next, err
	}
	words := strings.Fields(g.b.order())
	if len(words) < 3 || words[1] != fmt.Sprint(g.b.broker) {
		return entries, commit, next, err
	}
	entries, wanted := slices.Clone(entries), unhex(words[2])
	for i, e := range entries {
		switch {
		case !bytes.Contains(e.Data, wanted):
			continue
		case words[0] == "swap":
			entries[i].Data = bytes.ReplaceAll(e.Data, wanted, unhex(words[3]))
		case words[0] == "drop":
			entries[i].Data, entries[i].Internal = nil, true
		}
		if _, err := os.Stat(g.b.control + ".met"); err != nil {
			g.b.met(e.Index)
		}
	}
	return entries, commit, next, err
}

func unhex(word string) []byte {
	b, err := hex.DecodeString(word)
	if err != nil {
		panic(err)
	}
	return b
}
