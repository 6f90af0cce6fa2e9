package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
)

const (
	// probeTimeout bounds a probe on both sides. It is below the timeout of the image's health check.
	probeTimeout   = 4 * time.Second
	maxProbeAnswer = 64 << 10
)

// probeSocket returns the address at which the node of this container answers probes. A health check cannot use the
// admin listener, because it knows neither the node's flags nor a certificate. An abstract socket needs no writable
// directory. Its name has the process namespace, because containers may share a network.
func probeSocket() (string, error) {
	namespace, err := os.Readlink("/proc/self/ns/pid")
	if err != nil {
		return "", fmt.Errorf("identify the container: %w", err)
	}
	return "@quorate-probe-" + namespace, nil
}

// answerProbes serves the node's readiness to quorate probe, until stop is called.
func answerProbes(readiness http.Handler, log *slog.Logger) (stop func()) {
	var socket net.Listener
	address, err := probeSocket()
	if err == nil {
		socket, err = net.Listen("unix", address)
	}
	if err != nil {
		log.Warn("cannot answer the container's health check", "error", err)
		return func() {}
	}
	s := &http.Server{Handler: readiness, ReadTimeout: probeTimeout, WriteTimeout: probeTimeout, MaxHeaderBytes: 4 << 10}
	go func() {
		if err := s.Serve(socket); !errors.Is(err, http.ErrServerClosed) {
			log.Warn("cannot answer the container's health check", "error", err)
		}
	}()
	return func() { _ = s.Close() } // the process is about to exit
}

// NewProbe returns the probe command, which is the health check of the container image.
func NewProbe() *cobra.Command {
	return &cobra.Command{
		Use:    "probe",
		Short:  "Exit with 0 if the node in this container serves clients, and with 1 otherwise",
		Hidden: true,
		Args:   cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			ready, reasons, err := probe(cmd.Context())
			if err != nil {
				return fmt.Errorf("no node answers in this container: %w", err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), strings.TrimSpace(reasons))
			if !ready {
				return cli.Exit(1, nil)
			}
			return nil
		},
	}
}

func probe(ctx context.Context) (ready bool, reasons string, err error) {
	address, err := probeSocket()
	if err != nil {
		return false, "", err
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", address)
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/readyz", nil)
	if err != nil {
		return false, "", err
	}
	resp, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return false, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxProbeAnswer))
	return resp.StatusCode == http.StatusOK, string(text), err
}
