package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
	"github.com/quorate/quorate/consensus/sdk"
)

// bringUp starts a fresh backend behind conn: describe, start, open the groups,
// open the session.
func (c *client) bringUp(ctx context.Context, conn grpc.ClientConnInterface, start consensus.StartConfig, groups []consensus.GroupSpec, store storePolicy) (*session, error) {
	description, diagnostics, err := describe(ctx, conn, start.Options)
	if err != nil {
		return nil, err
	}
	c.description.Store(&description)
	if store.refuse && description.OnStore() {
		return nil, finalError(consensus.ExitConfig, "%w", ErrLiveStore)
	}
	if err := c.checkOptions(diagnostics); err != nil {
		return nil, err
	}
	rpc := consensuspb.NewConsensusClient(conn)
	err = store.call(ctx, func() error {
		_, err := rpc.Start(ctx, wire.StartToProto(c.withPeerTLS(start)))
		return wire.FromStatus(err)
	})
	for i := 0; err == nil && i < len(groups); i++ {
		err = store.call(ctx, func() error {
			_, err := rpc.OpenGroup(ctx, wire.GroupSpecToProto(groups[i]))
			return wire.FromStatus(err)
		})
	}
	if err != nil {
		return nil, callError(ctx, "start the backend", err)
	}
	if !bytes.Equal(start.Options, c.provenOptions) {
		// This precedes the session, or a caller would take a refused group for a damaged one.
		if err := c.tryGroups(ctx, rpc); err != nil {
			return nil, err
		}
		c.provenOptions = start.Options
	}
	return openSession(ctx, conn, c)
}

// tryGroups reopens the groups from OpenGroup, and fails if the backend's options do not suit the data of one, or lead to
// a store that has none of them. Other failures are left to the repair.
func (c *client) tryGroups(ctx context.Context, rpc consensuspb.ConsensusClient) error {
	var missing error
	found := false
	for id, g := range c.groups.all() {
		if err := g.take(ctx); err != nil {
			return err
		}
		if !g.kept.Load() || g.fixed {
			g.release()
			continue
		}
		err := g.open(ctx, rpc)
		g.release()
		switch {
		case errors.Is(err, consensus.ErrDataIncompatible), errors.Is(err, consensus.ErrInvalidArgument):
			return fmt.Errorf("reopen group %d: %w", id, err)
		case errors.Is(err, consensus.ErrGroupNotFound): // another member may have retired this one
			missing = fmt.Errorf("reopen group %d: %w", id, err)
		default:
			found = true
		}
	}
	if found {
		return nil
	}
	return missing
}

// checkOptions logs the warnings and returns all errors, joined.
func (c *client) checkOptions(ds []consensus.Diagnostic) error {
	var problems []string
	for _, d := range ds {
		if d.Warning {
			c.log.Warn("backend option warning", "option", d.Path, "problem", d.Message)
			continue
		}
		problems = append(problems, fmt.Sprintf("option %s: %s", d.Path, d.Message))
	}
	if len(problems) == 0 {
		return nil
	}
	return finalError(consensus.ExitConfig, "%w: %s", consensus.ErrInvalidArgument, strings.Join(problems, "; "))
}

// describe fetches a backend's description and has it validate options.
func describe(ctx context.Context, conn grpc.ClientConnInterface, options []byte) (consensus.Description, []consensus.Diagnostic, error) {
	rpc := consensuspb.NewConsensusClient(conn)
	d, err := rpc.Describe(ctx, &consensuspb.DescribeRequest{HostContractMinor: sdk.ContractMinor})
	if err != nil {
		return consensus.Description{}, nil, callError(ctx, "describe the backend", err)
	}
	v, err := rpc.ValidateConfig(ctx, &consensuspb.ValidateConfigRequest{BackendConfig: options})
	if err != nil {
		return consensus.Description{}, nil, callError(ctx, "validate the backend's options", err)
	}
	return wire.DescriptionFromProto(d), wire.DiagnosticsFromProto(v.GetDiagnostics()), nil
}
