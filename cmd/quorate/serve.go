package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/node"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/membership"
	"github.com/quorate/quorate/core/wal"
)

func newServe() *cobra.Command {
	var path string
	var dev, unsafeTruncate, inProcess bool
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Example: `  quorate serve --dev
  quorate serve --config configs/examples/cluster/1.yaml`,
		Args: arguments(0, 0),
	}
	cmd.Flags().StringVarP(&path, "config", "c", "", "the config file")
	cmd.Flags().BoolVar(&dev, "dev", false, "a single node on 127.0.0.1:9092 with its data under ./data; no config file needed")
	cmd.Flags().BoolVar(&unsafeTruncate, "unsafe-truncate", false, "truncate a damaged commit log or partition at the damage instead of refusing to start; acknowledged records are lost")
	cmd.Flags().BoolVar(&inProcess, "backend-in-process", false, "run a built-in consensus backend inside the broker, without supervision; for measurements")
	must(cmd.Flags().MarkHidden("backend-in-process"))
	configs.AddFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := mutuallyExclusive(cmd, "config", "dev"); err != nil {
			return err
		}
		if !dev && path == "" {
			return usagef("serve needs --config FILE, or --dev for a single node without one")
		}
		src := configs.Source{Path: path, Env: settingsEnvironment(), Flags: cmd.Flags(), Dev: dev}
		return asDaemon(cmd, func(d *daemon) error {
			cfg, err := loadConfig(src, d.stderr)
			if err != nil {
				return err
			}
			opts := node.Options{UnsafeTruncate: unsafeTruncate, Ready: greeting(dev, cfg, d.stdout)}
			if inProcess {
				newBackend, ok := backends[cfg.Consensus.Backend]
				if !ok {
					return usagef("--backend-in-process needs a built-in backend, not %s", cfg.Consensus.Backend)
				}
				opts.InProcess = newBackend()
			}
			return serve(cmd.Context(), cfg, path, d, opts)
		})
	}
	return cmd
}

// serve runs a node until it fails or ctx ends.
func serve(ctx context.Context, cfg configs.Config, file string, d *daemon, opts node.Options) error {
	log, err := d.logger(cfg.Log)
	if err != nil {
		return err
	}
	diagnostics, err := diagnoseBuiltIn(cfg)
	if err != nil {
		return err
	}
	if err := reportOptions(cfg, file, diagnostics, d.stderr); err != nil {
		return err
	}
	opts.Version, opts.Hangups, opts.DroppedLogLines = versionString(), d.hangups, d.stderr.Lost
	opts.Launched = func(plugin consensus.Description) { warnUncertified(cfg.Consensus, plugin.Backend, log) }
	n, err := node.New(cfg, opts, log)
	if err != nil {
		return nodeError(err)
	}
	return nodeError(n.Run(ctx))
}

// loadConfig loads a configuration and prints its warnings and problems.
func loadConfig(src configs.Source, stderr io.Writer) (configs.Config, error) {
	cfg, err := configs.Load(src)
	for _, warning := range cfg.Warnings {
		fmt.Fprintf(stderr, "%s: warning: %s\n", filepath.Clean(src.Path), warning)
	}
	if err == nil {
		return cfg, nil
	}
	if problems, ok := errors.AsType[*configs.Problems](err); ok {
		fmt.Fprintln(stderr, problems.Error())
		return cfg, &exitError{exitUsage, nil}
	}
	return cfg, err
}

// greeting returns a function that prints the first steps once a --dev node is serving.
func greeting(dev bool, cfg configs.Config, w io.Writer) func() {
	if !dev {
		return func() {}
	}
	program := os.Args[0]
	return func() {
		addr, at := cfg.Listeners[0].Advertise, ""
		if addr != defaultBootstrap {
			at = " -b " + addr
		}
		fmt.Fprintf(w, "\nquorate serves on %s. In another terminal:\n\n  echo hello | %s produce quickstart%s\n  %s consume quickstart -o start -e%s\n\n",
			addr, program, at, program, at)
		fmt.Fprintf(w, "or, with kcat:\n\n\techo hello | kcat -P -b %s -t quickstart\n\tkcat -C -b %s -t quickstart -o beginning -e\n\n", addr, addr)
	}
}

// nodeError attaches an exit code to the error that stopped a node.
func nodeError(err error) error {
	_, misconfigured := errors.AsType[*node.ConfigError](err)
	switch {
	case misconfigured, membership.Excluded(err), isNewer(err), errors.Is(err, wal.ErrDamaged):
		return &exitError{consensus.ExitConfig, err} // a restart would fail the same way
	case errors.Is(err, wal.ErrFailed), diskFailed(err):
		return &exitError{consensus.ExitStorage, err} // regardless of which component hit it
	}
	return withExitCode(err)
}

// diskFailed reports whether the operating system could not store something: the disk is full or broken, was remounted
// read-only after errors, or the file is larger than allowed.
func diskFailed(err error) bool {
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EIO, syscall.EROFS, syscall.EFBIG} {
		if errors.Is(err, errno) {
			return true
		}
	}
	return false
}

// isNewer reports whether a newer version of Quorate wrote the data directory.
func isNewer(err error) bool {
	_, newer := errors.AsType[*wal.VersionError](err)
	return newer
}

// withExitCode attaches the requested exit code to a backend error.
func withExitCode(err error) error {
	if e, ok := errors.AsType[*host.ExitError](err); ok {
		return &exitError{e.Code, errors.New(e.Reason + replaceAdvice(err))}
	}
	if e, ok := errors.AsType[*host.FailedError](err); ok {
		return &exitError{e.ExitCode, errors.New(e.Reason + replaceAdvice(err))}
	}
	if advice := replaceAdvice(err); advice != "" {
		return fmt.Errorf("%w%s", err, advice)
	}
	return err
}

// replaceAdvice returns the remedy for a damaged metadata log. The backend names the file, whose
// content now exists only on the other nodes.
func replaceAdvice(err error) string {
	for _, damaged := range []error{consensus.ErrStorageFailed, consensus.ErrSnapshotInvalid, consensus.ErrDataIncompatible} {
		if errors.Is(err, damaged) {
			return "; if a file is damaged and a majority of the nodes is alive, start with an empty data directory and cluster/join: true; otherwise see quorate consensus recover"
		}
	}
	return ""
}
