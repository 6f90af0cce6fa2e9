//go:build integration

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"syscall"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
)

// allMechanisms returns the values of quorate.replication.
func allMechanisms() []string { return append([]string{lab.ISR}, backends...) }

// move draws a change of a topic's mechanism, which has a short head start on the faults that follow. Most moves wait for
// the one before, so that the topic spends time on each mechanism; the others overtake it.
func (s *schedule) move(topic string) fault {
	mechanisms := allMechanisms()
	from := slices.Index(mechanisms, cmp.Or(s.mechanism[topic], s.first))
	to := mechanisms[(from+1+s.random.IntN(2))%len(mechanisms)]
	s.mechanism[topic] = to
	patient, ahead := s.random.IntN(3) > 0, s.between(0, 400*time.Millisecond)
	return fault{name: fmt.Sprintf("move %s to %s %v ahead", topic, to, ahead), do: func(ctx context.Context) (func(context.Context) error, error) {
		if patient {
			if err := s.c.AwaitSettled(ctx, topic); err != nil {
				return nil, err
			}
		}
		err := s.c.SetReplication(ctx, to, topic)
		sleep.For(ctx, ahead)
		return nil, err
	}}
}

// leadingPluginFault draws a kill or a pause of the plugin that leads the first partition of a topic. It waits until the
// topic is on its backend, so it always finds one.
func (s *schedule) leadingPluginFault(backend, topic string) fault {
	name, disrupt := "kill", killTopicPlugins
	if s.random.IntN(2) == 0 {
		name, disrupt = "pause", pauseTopicPlugins
	}
	return fault{name: fmt.Sprintf("%s the plugin that leads %s-0", name, topic), do: func(ctx context.Context) (func(context.Context) error, error) {
		var leader *lab.Node
		if err := s.c.AwaitReplication(ctx, backend, topic); err != nil {
			return nil, err
		}
		err := lab.Await(ctx, "the plugin that leads "+topic, func(ctx context.Context) (bool, string) {
			var err error
			if leader, err = s.c.Leader(ctx, s.c.Node(1), topic, 0); err == nil {
				_, err = leader.TopicPluginPID(backend)
			}
			return err == nil, fmt.Sprint(err)
		})
		if err != nil {
			return nil, err
		}
		return disrupt(leader).do(ctx)
	}}
}

// killTopicPlugins kills the plugins with which a node carries topics. It has none while all are on in-sync replicas.
func killTopicPlugins(n *lab.Node) fault {
	return fault{fmt.Sprintf("kill the topics' plugins of node %d", n.ID), []int{n.ID}, func(context.Context) (func(context.Context) error, error) {
		return nil, signalAll(topicPlugins(n), syscall.SIGKILL)
	}}
}

func pauseTopicPlugins(n *lab.Node) fault {
	return fault{fmt.Sprintf("pause the topics' plugins of node %d", n.ID), []int{n.ID}, func(context.Context) (func(context.Context) error, error) {
		pids := topicPlugins(n)
		return func(context.Context) error { return signalAll(pids, syscall.SIGCONT) }, signalAll(pids, syscall.SIGSTOP)
	}}
}

// topicPlugins returns the processes with which a node carries topics.
func topicPlugins(n *lab.Node) (pids []int) {
	for _, backend := range backends {
		if pid, err := n.TopicPluginPID(backend); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// signalAll signals plugins that their broker may have stopped meanwhile.
func signalAll(pids []int, s syscall.Signal) error {
	for _, pid := range pids {
		if err := syscall.Kill(pid, s); err != nil && !errors.Is(err, syscall.ESRCH) {
			return err
		}
	}
	return nil
}

// opening returns the steps that even the shortest run takes. The given fault and a kill of all nodes hit the default
// set-up, in-sync replicas. Then every topic moves to the backend, where the schedule expects it.
func (s *schedule) opening(first fault) []step {
	moveAll := fault{name: "move all topics to " + s.first, do: func(ctx context.Context) (func(context.Context) error, error) {
		return nil, s.c.Move(ctx, s.first)
	}}
	return []step{{faults: []fault{first}, hold: time.Second}, {faults: []fault{killAll(s.c)}}, {faults: []fault{moveAll}}}
}

// steps yields numbered steps for a time. The first two are taken however slow the machine is, but are cut short once
// the time is up.
func (s *schedule) steps(d time.Duration) iter.Seq2[int, step] {
	return func(yield func(int, step) bool) {
		for n, begun := 0, time.Now(); n < 2 || time.Since(begun) < d; n++ {
			st := s.next()
			if time.Since(begun) >= d {
				st.hold, st.rest = time.Second, 0
			}
			if !yield(n, st) {
				return
			}
		}
	}
}
