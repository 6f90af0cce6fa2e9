package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/core/admin"
)

func newConsensus() *cobra.Command {
	nodes := &adminNodes{}
	cmd := &cobra.Command{
		Use:   "consensus",
		Short: "Show and change the replicas of the metadata log",
		Long: `Show and change the replicas of the metadata log. The commands work with every backend.

They talk to the admin listeners of nodes. The leader makes changes: give its address, or
the addresses of all nodes, and the command finds the leader.`,
	}
	nodes.register(cmd)
	return cli.Parent(cmd, newConsensusStatus(nodes), newConsensusTransfer(nodes), newConsensusAdd(nodes),
		newConsensusPromote(nodes), newConsensusRemove(nodes), newConsensusDemote(nodes), newConsensusSetAddress(nodes), newConsensusSnapshot(nodes),
		newConsensusExport(), newConsensusImport(), newConsensusDiff(), newConsensusRecover())
}

// defaultAdmin is the default address of a node's admin listener.
const defaultAdmin = "127.0.0.1:9644"

// adminNodes are the nodes whose admin listeners a command talks to.
type adminNodes struct {
	addresses []string
	timeout   time.Duration
	tls       tlsFlags
	login     loginFlags
	transport http.RoundTripper // created on first use
	prepare   sync.Once
	err       error // from creating transport
}

func (n *adminNodes) register(cmd *cobra.Command) {
	addresses := strings.Split(envOr(cli.AdminVariable, defaultAdmin), ",")
	cmd.PersistentFlags().StringSliceVar(&n.addresses, "admin", addresses, "`addresses` of the admin listeners of one or more nodes (environment: "+cli.AdminVariable+")")
	cmd.PersistentFlags().DurationVar(&n.timeout, "timeout", 35*time.Second, "how long to wait for the nodes")
	n.tls.register(cmd)
	n.login.register(cmd)
}

// dialer returns the transport and URL scheme for requests.
func (n *adminNodes) dialer() (http.RoundTripper, string, error) {
	n.prepare.Do(func() {
		secure, err := n.tls.config()
		if n.err = err; secure != nil {
			n.transport = &http.Transport{TLSClientConfig: secure}
		}
	})
	if n.transport == nil {
		return http.DefaultTransport, "http", n.err
	}
	return n.transport, "https", n.err
}

// adminResponse is one admin listener's response.
type adminResponse struct {
	address string
	status  admin.ConsensusStatus
	err     error
}

// ask asks every node at once, and returns the answers in the order of the addresses. It fails if
// no node answers.
func (n *adminNodes) ask(ctx context.Context) ([]adminResponse, error) {
	all := make([]adminResponse, len(n.addresses))
	done := make(chan struct{})
	for i, address := range n.addresses {
		go func() {
			all[i].address = address
			all[i].err = n.call(ctx, http.MethodGet, address, "/consensus", nil, &all[i].status)
			done <- struct{}{}
		}()
	}
	for range all {
		<-done
	}
	for _, a := range all {
		if a.err == nil {
			return all, nil
		}
	}
	return all, all[0].err
}

// leader returns the leader's address, according to the known nodes.
func (n *adminNodes) leader(ctx context.Context) (adminResponse, error) {
	all, err := n.ask(ctx)
	if err != nil {
		return adminResponse{}, err
	}
	var known adminResponse
	for _, a := range all {
		switch {
		case a.err != nil:
		case a.status.Replica.Role == "leader-ready":
			return a, nil
		case known.address == "" || a.status.Replica.Leader != 0:
			known = a
		}
	}
	if leader := known.status.Replica.Leader; leader != 0 {
		return known, fmt.Errorf("replica %d leads the metadata log, not node %d: give the address of its admin listener with --admin", leader, known.status.Node)
	}
	return known, errors.New("the metadata log has no leader right now; try again, or see quorate consensus status")
}

// post sends a change request to a node and decodes the response into result.
func (n *adminNodes) post(ctx context.Context, address, path string, body, result any) error {
	encoded, err := json.Marshal(body)
	if err != nil {
		return err
	}
	return n.call(ctx, http.MethodPost, address, path, encoded, result)
}

func (n *adminNodes) call(ctx context.Context, method, address, path string, body []byte, result any) error {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	resp, err := n.request(ctx, method, address, path, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(io.LimitReader(resp.Body, 16<<20))
	if err != nil {
		return fmt.Errorf("read the response from %s: %w", address, err)
	}
	if resp.StatusCode != http.StatusOK {
		return refusal(address, resp.Status, content)
	}
	if err := json.Unmarshal(content, result); err != nil {
		return fmt.Errorf("%s did not respond like a Quorate node: %w; is --admin the address of an admin listener?", address, err)
	}
	return nil
}

// request sends an HTTP request to a node. The caller closes the response body.
func (n *adminNodes) request(ctx context.Context, method, address, path string, body []byte) (*http.Response, error) {
	transport, scheme, err := n.dialer()
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, method, scheme+"://"+address+path, bytes.NewReader(body))
	if err != nil {
		return nil, cli.Usagef("--admin %s: %w", address, err)
	}
	req.Header.Set("Content-Type", "application/json")
	if err := n.login.authorize(req); err != nil {
		return nil, err
	}
	resp, err := (&http.Client{Transport: transport}).Do(req)
	if err == nil && resp.StatusCode == http.StatusUnauthorized {
		resp.Body.Close()
		return nil, fmt.Errorf("cannot use %s: %s", address, n.login.rejected())
	}
	if err == nil {
		return resp, nil
	}
	if why := tlsReason(err); why != "" {
		return nil, &explainedError{fmt.Sprintf("cannot connect to %s: %s", address, why), err}
	}
	return nil, &explainedError{fmt.Sprintf("no node answers at %s: %s; is it running, and is --admin right?", address, reason(err)), err}
}

// refusal turns a node's refusal into a readable message.
func refusal(address, status string, content []byte) error {
	var e admin.ConsensusError
	if err := json.Unmarshal(content, &e); err != nil || e.Message == "" {
		return fmt.Errorf("%s responded with %s; is --admin the address of an admin listener?", address, status)
	}
	switch e.Code {
	case "not-leader":
		if e.Leader != 0 {
			return fmt.Errorf("the node at %s does not lead the metadata log: ask the leader, replica %d", address, e.Leader)
		}
		return fmt.Errorf("the node at %s does not lead the metadata log and does not know the leader; try again", address)
	case "unsupported":
		return fmt.Errorf("the consensus backend does not support this operation: %s", e.Message)
	case "stale-config":
		return fmt.Errorf("the membership has changed in the meantime: check quorate consensus status and try again (%s)", e.Message)
	case "pending":
		return fmt.Errorf("another change is under way: wait for it and try again (%s)", e.Message)
	case "uncertain":
		return fmt.Errorf("timed out: the change may or may not have been made; see quorate consensus status (%s)", e.Message)
	default:
		return errors.New(e.Message)
	}
}
