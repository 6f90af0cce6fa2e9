package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/node"
	"github.com/quorate/quorate/cmd/quorate/server"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	sdkdir "github.com/quorate/quorate/consensus/sdk/datadir"
	"github.com/quorate/quorate/core/admin/archive"
	"github.com/quorate/quorate/core/datadir"
	"github.com/quorate/quorate/core/metadata"
)

// offline holds the flags of commands that run a stopped node's backend.
type offline struct {
	config  string
	timeout time.Duration
	linger  time.Duration
}

func (o *offline) register(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&o.config, "config", "c", "", "the node's config `file`")
	cmd.Flags().DurationVar(&o.timeout, "timeout", 2*time.Minute, "how long to wait for a majority of the nodes")
	cmd.Flags().DurationVar(&o.linger, "linger", 5*time.Second, "how long to keep running afterwards, so that the other nodes can finish")
	configs.AddFlags(cmd.Flags())
	cli.Must(cmd.MarkFlagRequired("config"))
}

// run launches only the node's backend, calls f with it, and lingers so that the other nodes can
// finish.
func (o *offline) run(ctx context.Context, cfg configs.Config, log *slog.Logger, f func(context.Context, consensus.Client) error) error {
	spec, err := node.HostSpec(cfg)
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	return o.runSpec(ctx, spec, log, f)
}

func (o *offline) runSpec(ctx context.Context, spec host.Spec, log *slog.Logger, f func(context.Context, consensus.Client) error) error {
	backend, err := host.Launch(ctx, spec, log)
	if err != nil {
		return server.WithExitCode(err)
	}
	supervised, stop := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() { ended <- backend.Run(supervised) }()
	waiting, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	err = f(waiting, backend)
	if err == nil {
		o.stay(ctx)
	}
	stop()
	return errors.Join(err, server.WithExitCode(<-ended))
}

func (o *offline) stay(ctx context.Context) {
	timer := time.NewTimer(o.linger)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}

func newConsensusExport() *cobra.Command {
	o := &offline{}
	var file string
	cmd := &cobra.Command{
		Use:   "export --config FILE --file EXPORT",
		Short: "Write a stopped cluster's metadata to a file, for another backend to import",
		Long: `Write a stopped cluster's metadata to a file, for another backend to import.

Stop every node first. Then run this on a majority of them at the same time: it starts
their backends without the brokers, waits until they agree on what is committed, and
writes that to the file. Every node writes the same file.`,
		Args: cobra.NoArgs,
	}
	o.register(cmd)
	cmd.Flags().StringVarP(&file, "file", "f", "", "where to write the export")
	cli.Must(cmd.MarkFlagRequired("file"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := server.LoadConfig(configs.Source{Path: o.config, Env: cli.SettingsEnvironment(), Flags: cmd.Flags()}, cmd.ErrOrStderr())
		if err != nil {
			return err
		}
		log, err := server.NewLogger(cfg.Log, cmd.ErrOrStderr(), server.IsTerminal(cmd.ErrOrStderr()))
		if err != nil {
			return err
		}
		dir, err := datadir.OpenExisting(cfg.Node.DataDir, node.Identity(cfg))
		if err != nil {
			return cli.Exit(consensus.ExitConfig, err)
		}
		defer dir.Close()
		return o.run(cmd.Context(), cfg, log, func(ctx context.Context, client consensus.Client) error {
			img, err := metadata.Export(ctx, client, consensus.Metadata, log)
			if err != nil {
				return fmt.Errorf("export: %w", err)
			}
			if err := writeExport(file, img); err != nil {
				return fmt.Errorf("export: %w", err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "exported to %s: %s\n", file, inventory(img))
			return nil
		})
	}
	return cmd
}

// writeExport writes the file atomically.
func writeExport(file string, img *metadata.Image) error {
	f, err := os.CreateTemp(filepath.Dir(file), filepath.Base(file)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if err := errors.Join(img.WriteSnapshot(f), f.Sync(), f.Close()); err != nil {
		return err
	}
	return renameDurably(f.Name(), file)
}

func renameDurably(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return sdkdir.Sync(filepath.Dir(to))
}

// inventory summarises an image in one line.
func inventory(img *metadata.Image) string {
	topics, partitions, brokers := 0, 0, 0
	for t := range img.Topics() {
		topics++
		partitions += len(t.Partitions)
	}
	for range img.Brokers() {
		brokers++
	}
	return fmt.Sprintf("cluster %s, %s with %s, %s, next producer id %d, next broker epoch %d, feature level %d",
		img.ClusterID, plural(topics, "topic"), plural(partitions, "partition"), plural(brokers, "broker"), img.NextProducerID, img.NextBrokerEpoch, img.FeatureLevel)
}

// readExport reads an export and checks that none of it would be lost: encoding it again must
// reproduce the file.
func readExport(file string) (*metadata.Image, []byte, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, nil, err
	}
	if strings.HasPrefix(string(content), archive.Magic) { // written by snapshot save
		r, err := archive.NewReader(bytes.NewReader(content))
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", file, err)
		}
		if content, err = io.ReadAll(r); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	img, err := metadata.ReadSnapshot(bytes.NewReader(content))
	if err != nil {
		return nil, nil, fmt.Errorf("%s is not an export, or it is damaged: %w", file, err)
	}
	var again bytes.Buffer
	if err := img.WriteSnapshot(&again); err != nil {
		return nil, nil, err
	}
	if !bytes.Equal(again.Bytes(), content) {
		return nil, nil, fmt.Errorf("%s contains metadata that this version does not know and would lose; use the version that wrote it", file)
	}
	return img, content, nil
}
