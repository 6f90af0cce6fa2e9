package aside

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// maxResponse admits the largest batch in base64.
const maxResponse = 256 << 20

// node is a running broker or the directory of a stopped one.
type node interface {
	list(ctx context.Context) ([]adminrpc.Aside, error)
	read(ctx context.Context, e adminrpc.Aside, at adminrpc.Cursor) (adminrpc.Page, error)
	remove(ctx context.Context, name string) error
}

// entry is one item of set-aside data on a node.
type entry struct {
	Node int32 `json:"node"`
	adminrpc.Aside

	on node
}

// inventory is the set-aside data on the chosen nodes.
type inventory struct {
	entries []entry
	failed  error // of the nodes whose entries are missing
}

func (inv *inventory) add(ctx context.Context, id int32, n node) {
	found, err := n.list(ctx)
	if err != nil {
		inv.failed = errors.Join(inv.failed, clienterror.Of(fmt.Sprintf("list node %d", id), err))
	}
	for _, e := range found {
		inv.entries = append(inv.entries, entry{id, e, n})
	}
}

func (inv *inventory) find(name string) (entry, error) {
	found := slices.DeleteFunc(slices.Clone(inv.entries), func(e entry) bool { return e.Name != name })
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return entry{}, fmt.Errorf("%q is set aside on %d nodes; choose one with --node", name, len(found))
	case inv.failed != nil:
		return entry{}, inv.failed
	}
	return entry{}, fmt.Errorf("nothing is set aside under the name %q; see quorate aside list", name)
}

// location holds the flags that choose the nodes.
type location struct {
	conn    kafka.Connection
	dataDir string
	node    int32
}

func (l *location) register(cmd *cobra.Command) {
	l.conn.Register(cmd)
	cmd.PersistentFlags().StringVar(&l.dataDir, "data-dir", "", "the data `directory` of a stopped node, instead of the running brokers")
	cmd.PersistentFlags().Int32Var(&l.node, "node", -1, "ask only the broker with this `id` (-1: all)")
}

// with lists the nodes, and keeps them usable while f runs.
func (l *location) with(cmd *cobra.Command, f func(*inventory) error) error {
	if err := cli.MutuallyExclusive(cmd, "data-dir", "node"); err != nil {
		return err
	}
	inv := &inventory{entries: []entry{}}
	if cmd.Flags().Changed("data-dir") { // an empty value must not mean the running cluster
		dir, err := openDirectory(l.dataDir)
		if err != nil {
			return err
		}
		inv.add(cmd.Context(), dir.id.NodeID, dir)
		return f(inv)
	}
	brokers, err := l.brokers(cmd)
	if err != nil {
		return err
	}
	client, err := l.conn.NewClient(kgo.BrokerMaxReadBytes(maxResponse), kgo.RequestTimeoutOverhead(min(max(l.conn.Timeout, minPatience), maxPatience)))
	if err != nil {
		return err
	}
	defer client.Close()
	for _, id := range brokers {
		inv.add(cmd.Context(), id, broker{client.Broker(int(id)), l.conn.Timeout})
	}
	return f(inv)
}

// brokers returns the chosen brokers that are up, and warns of the others.
func (l *location) brokers(cmd *cobra.Command) (ids []int32, err error) {
	err = l.conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
		all, _, err := adminclient.RegisteredBrokers(ctx, client)
		for _, b := range all {
			switch {
			case l.node != -1 && b.ID != l.node:
			case b.Fenced:
				cli.Warnf(cmd, "broker %d is down; use --data-dir on its machine", b.ID)
			default:
				ids = append(ids, b.ID)
			}
		}
		return err
	})
	if err == nil && len(ids) == 0 {
		err = errors.New("no such broker is running; see quorate broker list")
	}
	return ids, err
}
