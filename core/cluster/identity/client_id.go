package identity

import (
	"fmt"
	"strings"
)

// clientIDPrefix begins the client id of a broker that names its origin. Earlier releases and empty nodes name none.
const clientIDPrefix = "quorate/"

func (o origin) clientID() string { return clientIDPrefix + o.Founding + "/" + o.Incarnation }

func originOf(clientID string) (o origin, ok bool) {
	if rest, named := strings.CutPrefix(clientID, clientIDPrefix); named {
		o.Founding, o.Incarnation, ok = strings.Cut(rest, "/")
	}
	return o, ok
}

// CheckClient fails if a request's client id is that of a broker of another founding.
func (k *Keeper) CheckClient(clientID string) error {
	own := k.witness.file.get().origin
	if o, named := originOf(clientID); named && o.differs(own) {
		return fmt.Errorf("the broker belongs to another founding of the cluster: %.64s, not %s", o.name(), own.name())
	}
	return nil
}
