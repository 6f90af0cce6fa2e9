package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/google/pprof/profile"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/test/lab"
)

// profile starts a CPU profile of the first node, to be saved in the -profiles directory. The returned
// function abandons it unless it is complete.
func (r *runner) profile(ctx context.Context, s *server, workload string, warmup time.Duration) (wait func()) {
	if r.profiles == "" || s.cluster == nil {
		return func() {}
	}
	r.profiled++
	name := fmt.Sprintf("%s-%d-%s", r.row, r.profiled, workload)
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		begin := time.NewTimer(warmup)
		defer begin.Stop()
		select {
		case <-ctx.Done():
			return
		case <-begin.C:
		}
		p, err := profileNode(ctx, s.cluster.Node(1), r.seconds())
		if err == nil {
			err = r.saveProfile(name, p)
		}
		if err != nil && ctx.Err() == nil {
			fmt.Fprintln(r.log, "profile:", err)
		}
	}()
	return func() { cancel(); <-done }
}

// saveProfile does nothing unless -profiles is given.
func (r *runner) saveProfile(name string, p *profile.Profile) error {
	if r.profiles == "" {
		return nil
	}
	f, err := os.Create(filepath.Join(r.profiles, fileName(name)+".pprof"))
	if err != nil {
		return err
	}
	return errors.Join(p.Write(f), f.Close())
}

// profileCluster merges the CPU profiles of all brokers. It does not cover their plugins.
func profileCluster(ctx context.Context, c *lab.Cluster, d time.Duration) (*profile.Profile, error) {
	return profileAll(c.Nodes(), func(n *lab.Node) (*profile.Profile, error) { return profileNode(ctx, n, d) })
}

// profileAll profiles the processes at the same time, and merges the results.
func profileAll[P any](processes []P, profileOne func(P) (*profile.Profile, error)) (*profile.Profile, error) {
	profiles := make([]*profile.Profile, len(processes))
	var g errgroup.Group
	for i, p := range processes {
		g.Go(func() (err error) {
			profiles[i], err = profileOne(p)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return profile.Merge(profiles)
}

func profileNode(ctx context.Context, n *lab.Node, d time.Duration) (*profile.Profile, error) {
	return fetchProfile(ctx, http.DefaultClient, n.Admin, d)
}

func fetchProfile(ctx context.Context, client *http.Client, host string, d time.Duration) (*profile.Profile, error) {
	url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", host, int(d.Seconds()))
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answers %s", url, resp.Status)
	}
	return profile.Parse(resp.Body)
}
