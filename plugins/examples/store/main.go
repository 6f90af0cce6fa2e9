//go:build ignore

// Command pglog is a consensus backend for Quorate that keeps its logs in PostgreSQL.
package main

import (
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk"
	"github.com/quorate/quorate/consensus/sdk/options"
	"github.com/quorate/quorate/consensus/sdk/stored"
)

const name = "pglog"

type settings struct{ url string }

var driver = stored.Driver[settings]{
	Name: name, Version: "0.1.0", MaxValueBytes: 2 << 20, Connect: connect,
	Options: func(s *settings) *options.Set {
		set := &options.Set{}
		set.Secret(&s.url, "url", "the database, such as "+urlForm)
		return set
	},
	Validate: func(s settings) []consensus.Diagnostic {
		if _, err := parseURL(s.url); err != nil {
			return []consensus.Diagnostic{{Path: "url", Message: err.Error()}}
		}
		return nil
	},
}

func main() { sdk.Serve(stored.New(driver)) }
