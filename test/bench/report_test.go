package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

func TestSamples(t *testing.T) {
	var upTo200 samples
	for n := range 200 {
		upTo200 = append(upTo200, float64(200-n))
	}
	tests := []struct {
		s    samples
		p99  float64
		text string
	}{
		{samples{3}, 3, "3.0 s"},
		{samples{4, 2}, 4, "3.0 s ±33 %"},
		{samples{9, 20, 10}, 20, "10.0 s ±55 %"},
		{upTo200, 198, "100.5 s ±99 %"},
	}
	for _, tt := range tests {
		if p99, text := tt.s.p99(), tt.s.text("%.1f s"); p99 != tt.p99 || text != tt.text {
			t.Errorf("got p99 %v and %q, want %v and %q", p99, text, tt.p99, tt.text)
		}
	}
}

func TestTable(t *testing.T) {
	var out strings.Builder
	err := printTable(&out, []row{
		{name: "fast", format: "%.0f MB/s", ours: samples{6}, reference: "Kafka", theirs: samples{3}, target: target{atLeast: 1}, baselines: map[string]samples{"bin/old": {4}}},
		{name: "slow", format: "%.0f ms", ours: samples{6}, reference: "Kafka", theirs: samples{8}, target: target{atMost: 0.5}},
		{name: "without Kafka", format: "%.0f ms", ours: samples{6}, reference: "Kafka", target: target{atMost: 0.5}},
		{name: "noisy", format: "%.0f ms", ours: samples{9, 10, 99}, reference: "Kafka", theirs: samples{80}, target: target{atMost: 1}, baselines: map[string]samples{"bin/old": {4}}},
		{name: "outage", format: "%.0f s", ours: samples{6}, reference: "Kafka", theirs: samples{30}, target: target{atMost: 0.4}, limit: target{atMost: 5}},
		{name: "memory", format: "%.0f MB", ours: samples{40}, target: target{atMost: 45}},
	}, []string{"bin/old"})
	got := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{
		"| measurement | Quorate | compared with | ratio | target | old |",
		"| fast | 6 MB/s | Kafka: 3 MB/s | 2.00 x | at least 1 x: reached | 4 MB/s (1.50 x) |",
		"| slow | 6 ms | Kafka: 8 ms | 0.75 x | at most 0.5 x: missed | |",
		"| noisy | 10 ms ±450 % | Kafka: 80 ms | too noisy | | 4 ms (too noisy) |",
		"| without Kafka | 6 ms | | | | |",
		"| outage | 6 s | Kafka: 30 s | 0.20 x | at most 5 s: missed; at most 0.4 x: reached | |",
		"| memory | 40 MB | | | at most 45 MB: reached | |",
	} {
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s%v", want, out.String(), err)
		}
	}
}

func TestBesideISR(t *testing.T) {
	megabytes := figure{"memory", "%.0f MB", func(o outcome) float64 { return o.megabytes }, target{atMost: 1.2}}
	var out strings.Builder
	err := printTable(&out, besideISR("idle", megabytes, map[string][]outcome{
		"isr": {{megabytes: 10}}, "etcd-raft": {{megabytes: 11}}, "hashicorp-raft": {{megabytes: 20, fellBack: "a member is away"}},
	}), nil)
	got := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{
		"| etcd-raft topic, idle: memory | 11 MB | isr: 10 MB | 1.10 x | at most 1.2 x: reached |",
		"| hashicorp-raft topic, idle: memory (fell back to in-sync replicas: a member is away) | 20 MB | isr: 10 MB | 2.00 x | at most 1.2 x: missed |",
	} {
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s%v", want, out.String(), err)
		}
	}
}

func TestTurnsAlternate(t *testing.T) {
	var order strings.Builder
	err := inTurns(context.Background(), 3, []string{"A", "B"}, func(v string) error {
		_, err := fmt.Fprint(&order, v)
		return err
	})
	if err != nil || order.String() != "ABBAAB" {
		t.Errorf("got %s, %v; want ABBAAB", order.String(), err)
	}
}
