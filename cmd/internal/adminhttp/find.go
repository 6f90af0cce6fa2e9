package adminhttp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/ops/httpserver"
)

const (
	// adminSetting is the read-only setting in which a broker reports its admin listener.
	adminSetting = "admin.listener"
	// findTimeout bounds each step of the search for further nodes, so that a frozen node does not hold up the status.
	findTimeout = 5 * time.Second
)

// askOthers returns the answers of the nodes that the brokers at bootstrap know, and that have not been asked yet.
func (n *Nodes) askOthers(ctx context.Context, bootstrap []string, known []httpserver.ConsensusStatus) ([]Answer, error) {
	timeout := min(n.timeout, findTimeout)
	others := &Nodes{cmd: n.cmd, timeout: timeout, https: n.https, tls: n.tls, login: n.login}
	brokers := kafka.Connection{Bootstrap: bootstrap, Timeout: timeout, TLS: n.tls, Login: n.login}
	err := brokers.Admin(ctx, func(ctx context.Context, adm *kadm.Client) (err error) {
		others.addresses, err = adminAddresses(ctx, adm, known)
		return err
	})
	if len(others.addresses) == 0 {
		return nil, err
	}
	all, askErr := others.ask(ctx)
	if askErr != nil {
		return nil, askErr
	}
	return slices.DeleteFunc(all, func(a Answer) bool { return a.err != nil || !belongs(a.Status, known) }), err
}

// bootstrap returns the brokers through which further nodes may be found. There are none if --admin names the nodes.
func (n *Nodes) bootstrap() []string {
	if brokers := os.Getenv(cli.BootstrapVariable); brokers != "" && n.flag != nil && !n.flag.Changed {
		return strings.Split(brokers, ",")
	}
	return nil
}

// findLeader looks for the leader that a node knows of, among the nodes that have not been asked.
func (n *Nodes) findLeader(ctx context.Context, known httpserver.ConsensusStatus) (Answer, bool) {
	bootstrap := n.bootstrap()
	if bootstrap == nil {
		return Answer{}, false
	}
	others, _ := n.askOthers(ctx, bootstrap, []httpserver.ConsensusStatus{known}) // without it, the caller asks for the address
	for _, a := range others {
		if a.Status.Replica.Role == leaderReady && a.Status.Replica.Leader == known.Replica.Leader {
			return a, true
		}
	}
	return Answer{}, false
}

// withoutObservers keeps a large cluster's table short. If only observers answered, one of them stands for all.
func withoutObservers(found []httpserver.ConsensusStatus) []httpserver.ConsensusStatus {
	members := slices.DeleteFunc(slices.Clone(found), httpserver.ConsensusStatus.IsObserver)
	if len(members) == 0 {
		return found[:min(1, len(found))]
	}
	return members
}

func knownObserver(statuses []httpserver.ConsensusStatus, node int32) bool {
	return slices.ContainsFunc(statuses, func(s httpserver.ConsensusStatus) bool {
		return slices.ContainsFunc(s.Observers, func(o switchstatus.Observer) bool { return o.Broker == node })
	})
}

// adminAddresses returns the admin listeners of the live brokers that are not known yet, except those of known observers.
// It returns those that it could find even with an error.
func adminAddresses(ctx context.Context, adm *kadm.Client, known []httpserver.ConsensusStatus) ([]string, error) {
	brokers, err := adm.ListBrokers(ctx)
	if err != nil {
		return nil, clienterror.Explain(err, "")
	}
	hosts := map[string]string{} // by broker id
	brokers = slices.DeleteFunc(brokers, func(b kadm.BrokerDetail) bool { return hasNode(known, b.NodeID) || knownObserver(known, b.NodeID) })
	for _, b := range brokers {
		hosts[strconv.Itoa(int(b.NodeID))] = b.Host
	}
	if len(brokers) == 0 {
		return nil, nil // kadm would describe the cluster's defaults instead
	}
	configs, err := adm.DescribeBrokerConfigs(ctx, brokers.NodeIDs()...)
	var addresses []string
	for _, broker := range configs {
		for _, c := range broker.Configs {
			if c.Key != adminSetting {
				continue
			}
			if address, ok := reachableAdmin(c.MaybeValue(), hosts[broker.Name]); ok {
				addresses = append(addresses, address)
			}
		}
	}
	if err != nil {
		err = fmt.Errorf("describe the brokers: %w", clienterror.Explain(err, ""))
	}
	return addresses, err
}

// reachableAdmin returns the address at which a client reaches an admin listener, given the host under which it knows
// the broker. Certificates name that host, so it is preferred to a wildcard. Another machine's loopback is out of reach.
func reachableAdmin(bind, brokerHost string) (string, bool) {
	host, port, err := net.SplitHostPort(bind)
	if err != nil {
		return "", false
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		return net.JoinHostPort(brokerHost, port), true
	}
	return bind, !onLoopback(host) || onLoopback(brokerHost)
}

func onLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

func hasNode(statuses []httpserver.ConsensusStatus, node int32) bool {
	return slices.ContainsFunc(statuses, func(s httpserver.ConsensusStatus) bool { return s.Node == node })
}

// belongs reports whether a node may be shown with the known ones. The admin and bootstrap addresses can lead to
// different clusters, which have no member in common.
func belongs(s httpserver.ConsensusStatus, known []httpserver.ConsensusStatus) bool {
	return !slices.ContainsFunc(known, func(k httpserver.ConsensusStatus) bool {
		shared := slices.ContainsFunc(k.Config.Members, func(m httpserver.Member) bool { return slices.Contains(s.Config.Members, m) })
		return !shared && len(k.Config.Members) > 0 && len(s.Config.Members) > 0
	})
}

// complete reports whether every member of the metadata log has answered.
func complete(statuses []httpserver.ConsensusStatus) bool {
	if len(statuses) == 0 || len(statuses[0].Config.Members) == 0 {
		return false
	}
	return !slices.ContainsFunc(statuses[0].Config.Members, func(m httpserver.Member) bool { return !hasNode(statuses, m.Broker) })
}

// Statuses returns the answers of the listed nodes, and reports the others on stderr. It looks for further nodes if none
// answers, or if all are wanted. restSilent reports that as many nodes were silent as members are missing.
func (n *Nodes) Statuses(cmd *cobra.Command, wantAll bool) (statuses []httpserver.ConsensusStatus, restSilent bool, err error) {
	return n.statuses(cmd, wantAll, n.bootstrap())
}

func (n *Nodes) statuses(cmd *cobra.Command, wantAll bool, bootstrap []string) (statuses []httpserver.ConsensusStatus, restSilent bool, err error) {
	patience := n.timeout
	if bootstrap != nil { // if the listed nodes hang, the brokers lead to others
		patience = min(patience, stragglerWait)
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), patience)
	defer cancel()
	listed, askErr := n.ask(ctx)
	cutShort := patience < n.timeout && errors.Is(askErr, context.DeadlineExceeded)
	if listed == nil { // the addresses are invalid
		return nil, false, askErr
	}
	var problems []error
	for _, a := range listed {
		if a.err != nil {
			problems = append(problems, a.err)
			continue
		}
		statuses = append(statuses, a.Status)
	}
	if bootstrap != nil && (len(statuses) == 0 || wantAll && !complete(statuses)) {
		others, err := n.askOthers(cmd.Context(), bootstrap, statuses)
		if err != nil {
			problems = append(problems, fmt.Errorf("find further nodes through %s: %w", cli.BootstrapVariable, err))
		}
		var found []httpserver.ConsensusStatus
		for _, a := range others {
			found = append(found, a.Status)
		}
		found = withoutObservers(found)
		slices.SortFunc(found, func(a, b httpserver.ConsensusStatus) int { return cmp.Compare(a.Node, b.Node) })
		statuses = append(statuses, found...)
	}
	if len(statuses) == 0 && cutShort { // there are no others, so the listed nodes get the whole --timeout
		return n.statuses(cmd, wantAll, nil)
	}
	if len(statuses) == 0 {
		return nil, false, askErr
	}
	missing := len(slices.DeleteFunc(slices.Clone(statuses[0].Config.Members), func(m httpserver.Member) bool { return hasNode(statuses, m.Broker) }))
	for _, problem := range problems {
		if silence, ok := errors.AsType[silenceError](problem); ok && missing > 0 { // the address is probably that member's
			problem = silence.cause
			missing--
		}
		fmt.Fprintln(cmd.ErrOrStderr(), problem)
	}
	return statuses, missing == 0, nil
}
