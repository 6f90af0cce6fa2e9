package server

import (
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/node"
)

// addressPrinter prints where a node serves, once it does.
type addressPrinter struct {
	out     io.Writer // never blocks or fails
	json    bool
	dev     bool
	program string // how quorate was invoked
	dataDir string
	// announce replaces the addresses, for a program that waits for a fixed text.
	announce string

	last string
}

// serving is the line for programs.
type serving struct {
	// Bootstrap is the advertised address of the first listener.
	Bootstrap string `json:"bootstrap"`
	node.Addresses
	DataDir string `json:"data_dir"`
}

// print writes the addresses. A node that starts again within its process repeats them only if they have changed.
func (a *addressPrinter) print(at node.Addresses) {
	var text string
	switch {
	case a.announce != "":
		text = a.announce + "\n"
	case a.json:
		text = a.line(at)
	case a.dev:
		text = a.greeting(at)
	}
	if text != a.last {
		a.last = text
		fmt.Fprint(a.out, text)
	}
}

func (a *addressPrinter) line(at node.Addresses) string {
	dir, err := filepath.Abs(a.dataDir)
	if err != nil {
		dir = a.dataDir // the working directory is gone
	}
	line, err := json.Marshal(serving{Bootstrap: at.Listeners[0].Advertise, Addresses: at, DataDir: dir})
	cli.Must(err) // it holds only strings
	return string(line) + "\n"
}

// greeting returns the first steps with a --dev node.
func (a *addressPrinter) greeting(at node.Addresses) string {
	addr, flag := at.Listeners[0].Advertise, ""
	if addr != cli.DefaultBootstrap {
		flag = " -b " + addr
	}
	var text strings.Builder
	fmt.Fprintf(&text, "\nquorate serves on %s. In another terminal:\n\n  echo hello | %s produce quickstart%s\n  %s consume quickstart -o start -e%s\n\n",
		addr, a.program, flag, a.program, flag)
	fmt.Fprintf(&text, "or, with kcat:\n\n\techo hello | kcat -P -b %s -t quickstart\n\tkcat -C -b %s -t quickstart -o beginning -e\n\n", addr, addr)
	for _, l := range at.Listeners[1:] {
		fmt.Fprintf(&text, "The listener %s is at %s\n\n", l.Name, l.Advertise)
	}
	if at.Console == "" {
		fmt.Fprintf(&text, "The admin listener is at %s\n\n", at.Admin)
	} else {
		fmt.Fprintf(&text, "The web console is at %s\n\n", at.Console)
	}
	return text.String()
}
