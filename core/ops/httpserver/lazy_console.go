package httpserver

import (
	"net/http"
	"sync"
)

// LazyConsole returns a console that calls build at its first use. Linux maps 64 KiB of the executable around every
// function that runs, so merely setting up a console costs a node memory.
func LazyConsole(build func() Console) Console { return lazyConsole(sync.OnceValue(build)) }

type lazyConsole func() Console

func (c lazyConsole) Serves(r *http.Request) bool { return c().Serves(r) }

func (c lazyConsole) ServeHTTP(w http.ResponseWriter, r *http.Request) { c().ServeHTTP(w, r) }
