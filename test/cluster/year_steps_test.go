//go:build integration && linux

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/network"
)

// A yearStep is a procedure or a fault. It begins on a clean cluster, and ends with all nodes started.
type yearStep struct {
	name string
	do   func(*year, context.Context)
}

var (
	growStep  = yearStep{"grow", (*year).grow}
	drainStep = yearStep{"drain", (*year).drain}
)

// restartingSteps start or end a broker.
var restartingSteps = []yearStep{
	growStep,
	drainStep,
	{"switch-and-fault", func(y *year, ctx context.Context) { y.switchBackend(ctx, y.briefFault()) }},
	{"move-and-fault", func(y *year, ctx context.Context) { y.moveTopics(ctx, y.briefFault()) }},
	{"replace-disk", (*year).replaceDisk},
	{"readdress-one", func(y *year, ctx context.Context) { y.readdress(ctx, y.victim(ctx)) }},
	{"readdress-all", func(y *year, ctx context.Context) { y.readdress(ctx, y.c.Nodes()...) }},
	{"restore-metadata", (*year).restoreMetadata},
	{"restore-all", (*year).restoreAll},
	{"stop-all", func(y *year, ctx context.Context) { y.stop(ctx, y.c.Nodes()...); y.must(y.c.Start(ctx)) }},
	{"kill-all", func(y *year, ctx context.Context) { y.inject(ctx, killAll(y.c)) }},
	{"kill", func(y *year, ctx context.Context) { y.endure(ctx, kill(y.victim(ctx))) }},
	{"kill-coordinator", (*year).killCoordinator},
	{"old-disk", (*year).rollDiskBack},
	{"lost-log", (*year).loseConsensusLogs},
	{"full-disk", (*year).fillDisk},
	{"staging", (*year).stage},
}

// liveSteps leave every broker running.
var liveSteps = []yearStep{
	{"switch", func(y *year, ctx context.Context) { y.switchBackend(ctx) }},
	{"move", (*year).moveAndReturn},
	{"rebalance", (*year).rebalance},
	{"renew", (*year).renewCertificates},
	{"backup", (*year).backUp},
	{"online-backup", (*year).backUpOnline},
	{"drill", (*year).drill},
	{"kill-plugins", func(y *year, ctx context.Context) { n := y.victim(ctx); y.inject(ctx, killAllPlugins(n)) }},
	{"freeze", func(y *year, ctx context.Context) { y.inject(ctx, freeze(y.victim(ctx))) }},
	{"rot", (*year).rot},
	{"hung-disk", func(y *year, ctx context.Context) { y.endure(ctx, hangDisk(y.victim(ctx))) }},
	{"cut", breakLinks(network.CutOff, network.Link, network.Port)},
	{"one-way", breakLinks(network.Deaf, network.Mute, network.Inbound, network.Outbound)},
	{"lossy", breakLinks(network.Loss, network.LargePackets)},
	{"outside", func(y *year, ctx context.Context) { y.inject(ctx, y.hideStore(), y.killSource()) }},
}

// A seededStep is a step with a number, which together with the seed decides the step's choices.
type seededStep struct {
	yearStep
	number uint64
}

func (s seededStep) String() string { return fmt.Sprint(s.name, ":", s.number) }

// deal yields one shuffled deck of the steps however long that takes, and further decks until the end.
func deal(seed uint64, steps []yearStep, end time.Time) iter.Seq[seededStep] {
	return func(yield func(seededStep) bool) {
		random := rand.New(rand.NewPCG(seed, uint64(len(steps))))
		for deck := 0; ; deck++ {
			for _, i := range random.Perm(len(steps)) {
				if deck > 0 && time.Now().After(end) || !yield(seededStep{steps[i], random.Uint64N(1000)}) {
					return
				}
			}
		}
	}
}

func parseSteps(list string) (parsed []seededStep, err error) {
	steps := slices.Concat(restartingSteps, liveSteps)
	for position, word := range strings.Fields(strings.ReplaceAll(list, ",", " ")) {
		name, digits, _ := strings.Cut(word, ":")
		i := slices.IndexFunc(steps, func(s yearStep) bool { return s.name == name })
		number, err := strconv.ParseUint(cmp.Or(digits, strconv.Itoa(position)), 10, 64)
		if i < 0 || err != nil {
			return nil, fmt.Errorf("-year.steps: %q is not a step; year_steps_test.go lists them", word)
		}
		parsed = append(parsed, seededStep{steps[i], number})
	}
	return parsed, nil
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// victim draws a node, with a bias towards the controller.
func (y *year) victim(ctx context.Context) *lab.Node {
	controller, err := y.c.AwaitController(ctx)
	y.must(err)
	n := oneOf(y.random, append(y.c.Nodes(), controller, controller)...)
	y.note("node %d is chosen; node %d is the controller", n.ID, controller.ID)
	return n
}
