package config

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/storage/objectstore"
)

const checkStoreFlag = "check-store"

// checkStore tries the object store, if the flag asks for that.
func checkStore(cmd *cobra.Command, t configs.Tiering) error {
	if wanted, err := cmd.Flags().GetBool(checkStoreFlag); err != nil || !wanted {
		return err
	}
	store, err := node.OpenStore(t)
	if err != nil {
		return err
	}
	if store == nil {
		return errors.New("there is no object store to check; set tiering/url")
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), time.Minute)
	defer cancel()
	if err = objectstore.Check(ctx, store); err == nil {
		err = objectstore.CheckLarge(ctx, store)
	}
	if err != nil {
		return fmt.Errorf("cannot use the object store: %w", err)
	}
	if hazard, _ := objectstore.HazardOf(ctx, store); hazard.Description != "" {
		return fmt.Errorf("cannot use the object store: %s", hazard.Description)
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s works: wrote, read, listed and deleted an object\n", t.URL)
	return nil
}
