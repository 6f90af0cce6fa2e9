//go:build !linux

package ports

import (
	"io"
	"sync"
)

// held is the set of ports reserved by this process. Other processes are excluded only while a port has a listener.
var held sync.Map

type holding int

func (h holding) Close() error {
	held.Delete(int(h))
	return nil
}

func hold(port int) (io.Closer, error) {
	if _, other := held.LoadOrStore(port, true); other {
		return nil, nil
	}
	return holding(port), nil
}

func ephemeral() (first, last int) { return defaultFirst, defaultLast }
