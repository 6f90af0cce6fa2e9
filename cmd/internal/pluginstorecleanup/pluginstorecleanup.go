// Package pluginstorecleanup removes what a temporary cluster leaves outside its directory.
package pluginstorecleanup

import (
	"context"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
)

// patience bounds the wait for a store, which may have gigabytes to delete. It also applies after Ctrl-C.
const patience = time.Minute

// ClearStores deletes the logs that a stopped cluster has in external stores.
func ClearStores(c *lab.Cluster) error {
	var nodes []configs.Config
	for _, n := range c.Nodes() {
		cfg, err := configs.Load(configs.Source{Path: n.ConfigFile()})
		if err != nil {
			return err
		}
		nodes = append(nodes, cfg)
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return backend.ClearStores(ctx, nodes)
}
