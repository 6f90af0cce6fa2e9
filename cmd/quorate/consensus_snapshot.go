package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/core/admin/archive"
	"github.com/quorate/quorate/core/metadata"
)

func newConsensusSnapshot(nodes *adminNodes) *cobra.Command {
	return cli.Parent(&cobra.Command{Use: "snapshot", Short: "Save the cluster's metadata to a file, inspect such files, and restore them"},
		newSnapshotSave(nodes), newSnapshotInspect(), newSnapshotRestore())
}

func newSnapshotSave(nodes *adminNodes) *cobra.Command {
	var local bool
	out := &output{}
	cmd := &cobra.Command{
		Use:   "save FILE",
		Short: "Write the cluster's metadata to a file, while the cluster is running",
		Long: `Write the cluster's metadata to a file, while the cluster is running: topics with their
ids and settings, partitions, brokers, users, ACLs and quotas, but not records or committed
offsets. The file includes every change acknowledged before the command started. Keep it
secret: it lets its reader guess passwords. "quorate consensus snapshot restore" puts it back.`,
		Example: `  quorate consensus snapshot save metadata.qa
  quorate consensus snapshot save metadata.qa --local --admin node3:9644`,
		Args: cli.Arguments(1, 1),
	}
	out.register(cmd)
	cmd.Flags().BoolVar(&local, "local", false, "save the node's local copy, even if the metadata log has no leader")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		address, path := nodes.addresses[0], "/consensus/snapshot?local=true"
		if !local {
			leader, err := nodes.leader(cmd.Context())
			if err != nil {
				return fmt.Errorf("%w; use --local to save a node's local copy", err)
			}
			address, path = leader.address, "/consensus/snapshot"
		}
		if err := saveArchive(cmd.Context(), nodes, address, path, args[0]); err != nil {
			return fmt.Errorf("save %s: %w", args[0], err)
		}
		found, err := inspectArchive(args[0])
		if err != nil {
			return err
		}
		if out.format != "table" {
			return out.print(cmd.OutOrStdout(), found, nil, nil)
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "saved %s: cluster %s as of entry %d of term %d, %d bytes, sha256 %s\n",
			args[0], found.Cluster, found.Index, found.Term, found.Bytes, found.SHA256)
		return err
	}
	return cmd
}

// saveArchive writes the file atomically.
func saveArchive(ctx context.Context, nodes *adminNodes, address, path, file string) error {
	f, err := os.CreateTemp(filepath.Dir(file), filepath.Base(file)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	err = nodes.fetch(ctx, address, path, func(body io.Reader) error {
		_, err := io.Copy(f, body)
		return err
	})
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if _, err := inspectArchive(f.Name()); err != nil {
		return fmt.Errorf("the data from %s is incomplete: %w; try again", address, errors.Unwrap(err))
	}
	return renameDurably(f.Name(), file)
}

// fetch reads a non-JSON response.
func (n *adminNodes) fetch(ctx context.Context, address, path string, take func(io.Reader) error) error {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	resp, err := n.request(ctx, http.MethodGet, address, path, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		return take(resp.Body)
	}
	content, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err != nil {
		return fmt.Errorf("read the response from %s: %w", address, err)
	}
	return refusal(address, resp.Status, content)
}

// archiveSummary is what `snapshot inspect` shows.
type archiveSummary struct {
	archive.Header
	File    string         `json:"file"`
	Bytes   int64          `json:"bytes"` // size of the content
	SHA256  string         `json:"sha256"`
	Records map[string]int `json:"records"` // by kind
}

// readArchive reads and decodes a whole archive.
func readArchive(file string) (*archive.Reader, *metadata.Image, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	r, err := archive.NewReader(f)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", file, err)
	}
	if r.Header.Format != metadata.SnapshotFormat {
		return nil, nil, fmt.Errorf("%s: this version does not support snapshot format %q", file, r.Header.Format)
	}
	img, err := metadata.ReadSnapshot(r)
	if err == nil {
		_, err = io.Copy(io.Discard, r) // reading to the end verifies the archive
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", file, err)
	}
	return r, img, nil
}

func inspectArchive(file string) (archiveSummary, error) {
	r, img, err := readArchive(file)
	if err != nil {
		return archiveSummary{}, err
	}
	out := archiveSummary{Header: r.Header, File: file, Bytes: r.Size(), SHA256: hex.EncodeToString(r.Digest()), Records: map[string]int{}}
	for _, rec := range img.Records() {
		out.Records[recordKind(rec)]++
	}
	return out, nil
}

// recordKind returns a record's display name, such as "register broker".
func recordKind(rec metadata.Record) string {
	name := strings.TrimSuffix(reflect.TypeOf(rec).Name(), "Record")
	var b strings.Builder
	for i, c := range name {
		upper := c >= 'A' && c <= 'Z'
		if upper && i > 0 && (name[i-1] < 'A' || name[i-1] > 'Z') {
			b.WriteByte(' ')
		}
		b.WriteRune(c)
	}
	return strings.ToLower(b.String())
}

func newSnapshotInspect() *cobra.Command {
	out := &output{}
	cmd := &cobra.Command{
		Use:     "inspect FILE",
		Short:   "Verify a file written by snapshot save, and show its contents",
		Example: `  quorate consensus snapshot inspect metadata.qa`,
		Args:    cli.Arguments(1, 1),
	}
	out.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		found, err := inspectArchive(args[0])
		if err != nil {
			return err
		}
		return out.print(cmd.OutOrStdout(), found, []string{"field", "value"}, found.rows())
	}
	return cmd
}

func (i archiveSummary) rows() [][]any {
	rows := [][]any{
		{"cluster", i.Cluster},
		{"written", fmt.Sprintf("%s by node %d, backend %s", i.Created.Format(time.RFC3339), i.Node, i.Backend)},
		{"index", i.Index},
		{"term", i.Term},
	}
	for _, m := range i.Members {
		rows = append(rows, []any{"member", fmt.Sprintf("replica %d of broker %d, %s, %s", m.Replica, m.Broker, m.Address, m.Role)})
	}
	rows = append(rows, []any{"bytes", i.Bytes}, []any{"sha256", i.SHA256})
	for _, kind := range slices.Sorted(maps.Keys(i.Records)) {
		rows = append(rows, []any{"records", fmt.Sprintf("%d %s", i.Records[kind], kind)})
	}
	return rows
}
