// Package adminhttp talks to the admin listeners of nodes: it finds the leader of the metadata log, sends it
// changes, and explains refusals.
package adminhttp

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/login"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/parse"
)

// defaultAdmin is the default address of a node's admin listener.
const defaultAdmin = "127.0.0.1:9644"

// leaderReady is the role of the replica that takes changes.
const leaderReady = "leader-ready"

// stragglerWait is how long a node may take for its status if others can stand in for it. A node whose plugin hangs
// answers after two seconds.
const stragglerWait = 3 * time.Second

// Nodes are the nodes whose admin listeners a command talks to.
type Nodes struct {
	addresses []string
	cmd       *cobra.Command // for warnings
	flag      *pflag.Flag    // --admin
	https     bool           // the addresses were given with that prefix
	timeout   time.Duration
	tls       login.TLSFlags
	login     login.Flags
	transport http.RoundTripper // created on first use
	prepare   sync.Once
	err       error // from creating transport
}

// Register adds the flags to cmd and its subcommands.
func (n *Nodes) Register(cmd *cobra.Command) {
	addresses := strings.Split(cmp.Or(os.Getenv(cli.AdminVariable), defaultAdmin), ",")
	cmd.PersistentFlags().StringSliceVar(&n.addresses, "admin", addresses, "`addresses` of the admin listeners of one or more nodes (environment: "+cli.AdminVariable+")")
	n.cmd, n.flag = cmd, cmd.PersistentFlags().Lookup("admin")
	cli.DurationVar(cmd.PersistentFlags(), &n.timeout, "timeout", 35*time.Second, "how long to wait for the nodes")
	n.tls.Register(cmd)
	n.login.Register(cmd)
}

// readAddresses brings the addresses into the form that follows the scheme in a URL.
func (n *Nodes) readAddresses() error {
	servers, https, err := n.servers()
	if err != nil {
		return cli.Usagef("--admin: %w", err)
	}
	if len(servers) == 0 {
		return cli.Usagef("--admin is empty (example: %s)", defaultAdmin)
	}
	var addresses []string
	for _, e := range servers {
		if e.Scheme != "" && !e.IsHTTP() {
			return cli.Usagef("--admin has the prefix %s://, but takes an admin listener, not a Kafka listener (example: %s)", e.Scheme, defaultAdmin)
		}
		addresses = append(addresses, e.Login+e.String()+e.Path)
	}
	n.addresses, n.https = addresses, n.https || https
	return nil
}

// servers leaves out malformed addresses if others remain, just as a command does without a node that is down.
func (n *Nodes) servers() (all []parse.Endpoint, https bool, err error) {
	if all, https, err = parse.Servers(strings.Join(n.addresses, ","), parse.URL); err == nil {
		return all, https, nil
	}
	usable := slices.DeleteFunc(slices.Clone(n.addresses), func(address string) bool {
		_, _, err := parse.Servers(address, parse.URL)
		return err != nil
	})
	all, https, again := parse.Servers(strings.Join(usable, ","), parse.URL)
	if again != nil || len(all) == 0 {
		return nil, false, err
	}
	cli.Warnf(n.cmd, "--admin: %v; using the other addresses", err)
	return all, https, nil
}

// First returns the address of the first node.
func (n *Nodes) First() (string, error) {
	if err := n.readAddresses(); err != nil {
		return "", err
	}
	return n.addresses[0], nil
}

// dialer returns the transport and URL scheme for requests.
func (n *Nodes) dialer() (http.RoundTripper, string, error) {
	n.prepare.Do(func() {
		secure, err := n.tls.Config(n.https)
		n.err = err
		if secure != nil {
			n.transport = &http.Transport{TLSClientConfig: secure}
		}
	})
	if n.transport == nil {
		return http.DefaultTransport, "http", n.err
	}
	return n.transport, "https", n.err
}

// Answer is the status that one admin listener reported.
type Answer struct {
	Address string
	Status  httpserver.ConsensusStatus
	err     error
}

// ask asks every node at once, and returns the answers in the order of the addresses. It fails if
// no node answers. After the first answer, the others have stragglerWait.
func (n *Nodes) ask(ctx context.Context) ([]Answer, error) {
	if err := n.readAddresses(); err != nil {
		return nil, err
	}
	all := make([]Answer, len(n.addresses))
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	done := make(chan struct{})
	for i, address := range n.addresses {
		go func() {
			all[i].Address = address
			all[i].err = n.call(ctx, http.MethodGet, address, "/consensus", nil, &all[i].Status)
			if all[i].err == nil {
				time.AfterFunc(stragglerWait, func() { cancel(context.DeadlineExceeded) })
			}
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

// Leader returns the answer of the node that leads the metadata log.
func (n *Nodes) Leader(ctx context.Context) (Answer, error) {
	all, err := n.ask(ctx)
	if err != nil {
		return Answer{}, err
	}
	var known Answer
	for _, a := range all {
		switch {
		case a.err != nil:
		case a.Status.Replica.Role == leaderReady:
			return a, nil
		case known.Address == "" || a.Status.Replica.Leader != 0:
			known = a
		}
	}
	if leader := known.Status.Replica.Leader; leader != 0 {
		if found, ok := n.findLeader(ctx, known.Status); ok {
			return found, nil
		}
		return known, fmt.Errorf("replica %d leads the metadata log, not node %d: give the address of its admin listener with --admin", leader, known.Status.Node)
	}
	return known, errors.New("the metadata log has no leader right now; try again, or see quorate consensus status")
}

// Post sends a change request to a node and decodes the response into result.
func (n *Nodes) Post(ctx context.Context, address, path string, body, result any) error {
	encoded, err := json.Marshal(body)
	if err != nil {
		return err
	}
	return n.call(ctx, http.MethodPost, address, path, encoded, result)
}

func (n *Nodes) call(ctx context.Context, method, address, path string, body []byte, result any) error {
	return n.exchange(ctx, method, address, path, body, func(r io.Reader) error {
		content, err := readResponse(address, r)
		if err != nil {
			return err
		}
		if err := json.Unmarshal(content, result); err != nil {
			return fmt.Errorf("%s did not respond like a Quorate node: %w; is --admin the address of an admin listener?", address, err)
		}
		return nil
	})
}

// Download copies a response of any size to w.
func (n *Nodes) Download(ctx context.Context, address, path string, w io.Writer) error {
	return n.exchange(ctx, http.MethodGet, address, path, nil, func(r io.Reader) error {
		_, err := io.Copy(w, r)
		return err
	})
}

// exchange sends a request, and passes the body of the response to take unless the node refuses.
func (n *Nodes) exchange(ctx context.Context, method, address, path string, body []byte, take func(io.Reader) error) error {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	resp, err := n.request(ctx, method, address, path, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		return take(resp.Body)
	}
	content, err := readResponse(address, resp.Body)
	if err != nil {
		return err
	}
	return refusal(address, resp.Status, content)
}

func readResponse(address string, body io.Reader) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(body, 16<<20))
	if err != nil {
		return nil, fmt.Errorf("read the response from %s: %w", address, err)
	}
	return content, nil
}

// request sends an HTTP request to a node. The caller closes the response body.
func (n *Nodes) request(ctx context.Context, method, address, path string, body []byte) (*http.Response, error) {
	transport, scheme, err := n.dialer()
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, method, scheme+"://"+address+path, bytes.NewReader(body))
	if err != nil {
		return nil, cli.Usagef("--admin %s: %w", address, err)
	}
	req.Header.Set("Content-Type", "application/json")
	if err := n.login.Authorize(req); err != nil {
		return nil, err
	}
	resp, err := (&http.Client{Transport: transport}).Do(req)
	if err == nil && resp.StatusCode == http.StatusUnauthorized {
		resp.Body.Close()
		return nil, fmt.Errorf("cannot use %s: %s", address, n.login.Rejected())
	}
	if err == nil {
		return resp, nil
	}
	if why := clienterror.TLSReason(err); why != "" {
		return nil, clienterror.New(fmt.Sprintf("cannot connect to %s: %s", address, why), err)
	}
	return nil, silenceError{clienterror.New(fmt.Sprintf("no node answers at %s: %s", address, clienterror.Reason(err)), err)}
}

// silenceError adds advice to the error for a node that does not answer.
type silenceError struct{ cause error }

func (e silenceError) Error() string {
	return e.cause.Error() + "; is it running, and is --admin right?"
}
func (e silenceError) Unwrap() error { return e.cause }

// refusal turns a node's refusal into a readable message.
func refusal(address, status string, content []byte) error {
	var e httpserver.ConsensusError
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
