package stalediskguard

import (
	"fmt"
	"strings"
)

// clientIDPrefix begins a client id that carries the broker's origin. Empty nodes send no origin.
const clientIDPrefix = "quorate/"

func (o origin) clientID() string { return clientIDPrefix + o.Founding + "/" + o.Incarnation }

func originOf(clientID string) (o origin, ok bool) {
	if rest, named := strings.CutPrefix(clientID, clientIDPrefix); named {
		o.Founding, o.Incarnation, ok = strings.Cut(rest, "/")
	}
	return o, ok
}

// CheckClient rejects a request if its client id shows a broker of another founding.
func (k *Keeper) CheckClient(clientID string) error {
	own := k.handler.file.get().origin
	if o, named := originOf(clientID); named && o.differs(own) {
		return fmt.Errorf("the broker belongs to another founding of the cluster: %.64s, not %s", o.name(), own.name())
	}
	return nil
}
