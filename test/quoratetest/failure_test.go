package quoratetest

import (
	"errors"
	"net"
	"strings"
	"testing"
)

func TestFailedNodeIsReported(t *testing.T) {
	t.Parallel()
	for want, breakNode := range map[string]func(*testing.T, *Node){
		"the disk is gone": func(_ *testing.T, n *Node) { n.run.Load().fail(errors.New("the disk is gone")) },
		"is in use by another process": func(t *testing.T, n *Node) {
			if err := n.Stop(); err != nil {
				t.Fatal(err)
			}
			squatter, err := net.Listen("tcp", n.Addr())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { squatter.Close() })
			if err := n.Restart(); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(want, func(t *testing.T) {
			c, err := New(t.Context(), Config{})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			breakNode(t, c.nodes[0])
			for _, err := range []error{c.WaitReady(t.Context()), c.Close()} {
				if err == nil || !strings.Contains(err.Error(), "node 1 has failed") || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v", err)
				}
			}
		})
	}
}
