package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/network"
)

const (
	outagesPart = "outages"
	// rejoining stands in for a mechanism in the figures of a fault: the time from its end until the victim follows the
	// metadata again.
	rejoining = "rejoining"
)

var outageFaults = slices.Concat(
	network.Faults(network.CutOff, network.Link),
	[]network.Fault{{Kind: network.LargePackets}, {Kind: network.Loss}},
	network.Faults(network.Port, network.Syncs, network.BrokerSyncs),
)

// outageFigures are a server's seconds, by fault and then by mechanism.
type outageFigures map[string]map[string]float64

// outages measures the slowest acknowledgement while a node is half broken. Timers set these figures, and the loads
// are light, so the servers run side by side.
func outages(ctx context.Context, r *runner) ([]row, error) {
	if r.site == nil {
		fmt.Fprintln(r.log, "skipped:", r.noSite)
		return nil, nil
	}
	kept, err := readOutages(r.kafkaOutages)
	if err != nil {
		return nil, err
	}
	figures := map[string]outageFigures{kafkaName: kept}
	servers := slices.Clone(backends)
	for _, backend := range backends {
		figures[backend] = outageFigures{}
	}
	if r.kafka != "" {
		servers = append(servers, kafkaName)
	}
	errs := make([]error, len(servers))
	var all sync.WaitGroup
	for i, name := range servers {
		all.Go(func() { errs[i] = r.measureOutages(ctx, name, figures[name]) })
	}
	all.Wait()
	return outageRows(figures), errors.Join(errs...)
}

// measureOutages adds the figures that a server lacks.
func (r *runner) measureOutages(ctx context.Context, name string, figures outageFigures) (err error) {
	var a *arena
	defer func() { err = errors.Join(err, a.close()) }()
	for _, f := range outageFaults {
		label := fmt.Sprint(name, " ", f)
		if figures[f.String()] != nil || !r.loads.MatchString(label) || name == kafkaName && f.Kind == network.BrokerSyncs {
			continue
		}
		if a == nil {
			if a, err = r.openArena(ctx, name); err != nil {
				return fmt.Errorf("%s: %w", label, err)
			}
		}
		seconds, err := a.measure(ctx, f, r.faultTime)
		if err != nil {
			return fmt.Errorf("%s: %w", label, err)
		}
		figures[f.String()] = seconds
		line := []string{label}
		for _, key := range slices.Sorted(maps.Keys(seconds)) {
			line = append(line, fmt.Sprintf("%s %.1f s", key, seconds[key]))
		}
		fmt.Fprintln(r.log, strings.Join(line, "  "))
		if name == kafkaName {
			err = writeOutages(r.kafkaOutages, figures)
		} else { // Quorate trusts a node less after each relapse, so each fault gets a new cluster
			err, a = a.close(), nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func readOutages(file string) (outageFigures, error) {
	figures := outageFigures{}
	text, err := os.ReadFile(file)
	if file == "" || errors.Is(err, fs.ErrNotExist) {
		return figures, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &figures)
	}
	if err != nil {
		return nil, fmt.Errorf("read Kafka's outages from %s: %w", file, err)
	}
	return figures, nil
}

func writeOutages(file string, figures outageFigures) error {
	text, err := json.MarshalIndent(figures, "", " ")
	if file == "" || err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}

func outageRows(figures map[string]outageFigures) (rows []row) {
	of := func(server string, f network.Fault, key string) samples {
		if seconds, ok := figures[server][f.String()][key]; ok {
			return samples{seconds}
		}
		return nil
	}
	for _, f := range outageFaults {
		beside, ratio, limit := f, target{atMost: 0.4}, target{atMost: 5}
		if f.Kind == network.Syncs || f.Kind == network.BrokerSyncs { // Kafka has no plugins, and does not sync records
			beside.Kind, ratio, limit = network.Syncs, target{}, target{atMost: 10}
		}
		for _, backend := range backends {
			add := func(what, ours, theirs string, ratio target) {
				if seconds := of(backend, f, ours); seconds != nil {
					rows = append(rows, row{
						name: fmt.Sprintf("%v, %s: %s", f, backend, what), format: "%.1f s", ours: seconds,
						reference: kafkaName, theirs: of(kafkaName, beside, theirs), target: ratio, limit: limit,
					})
				}
			}
			add("slowest acknowledgement, isr topic", lab.ISR, lab.ISR, ratio)
			add("slowest acknowledgement, consensus topic", backend, lab.ISR, ratio)
			add("from its end until the node follows the metadata", rejoining, rejoining, target{})
		}
	}
	return rows
}
