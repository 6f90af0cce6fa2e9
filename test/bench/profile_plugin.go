package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	httppprof "net/http/pprof"
	"os"
	"runtime/pprof"
	"time"

	"github.com/google/pprof/profile"

	"github.com/quorate/quorate/cmd/quorate/compare"
	node "github.com/quorate/quorate/cmd/quorate/server"
)

// serveIfPlugin runs a backend if args ask for one, and then never returns. Unlike the plugins of quorate, it also
// serves CPU profiles.
func serveIfPlugin(args []string) {
	if len(args) == 0 || args[0] != "plugin" {
		return
	}
	listener, err := net.Listen("unix", profileSocket(os.Getpid()))
	go func() {
		if err == nil {
			err = (&http.Server{Handler: http.HandlerFunc(httppprof.Profile), ReadHeaderTimeout: patience}).Serve(listener)
		}
		fmt.Fprintln(os.Stderr, "cannot serve profiles:", err)
	}()
	node.ServeIfPlugin(args)
}

// profileSocket returns an abstract address, so a plugin that is killed leaves no file behind.
func profileSocket(pid int) string { return fmt.Sprint("@quorate-bench-profile-", pid) }

// profileProposals returns the CPU profile of three plugins under large proposals, merged with that of this process,
// which stands in for their brokers.
func profileProposals(ctx context.Context, backend, scratch string, d time.Duration) (merged *profile.Profile, err error) {
	dir, err := os.MkdirTemp(scratch, "proposals")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	err = compare.ObserveLargeProposals(ctx, backend, dir, func(ctx context.Context, pids []int) (err error) {
		merged, err = withOwnProfile(func() (*profile.Profile, error) {
			return profileAll(pids, func(pid int) (*profile.Profile, error) { return profilePlugin(ctx, pid, d) })
		})
		return err
	})
	return merged, err
}

// withOwnProfile profiles this process while profileOthers runs, and merges the two profiles.
func withOwnProfile(profileOthers func() (*profile.Profile, error)) (*profile.Profile, error) {
	var encoded bytes.Buffer
	if err := pprof.StartCPUProfile(&encoded); err != nil {
		return nil, err
	}
	theirs, err := profileOthers()
	pprof.StopCPUProfile()
	if err != nil {
		return nil, err
	}
	own, err := profile.Parse(&encoded)
	if err != nil {
		return nil, err
	}
	return profile.Merge([]*profile.Profile{own, theirs})
}

func profilePlugin(ctx context.Context, pid int, d time.Duration) (*profile.Profile, error) {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", profileSocket(pid))
	}}
	return fetchProfile(ctx, &http.Client{Transport: transport}, "plugin", d)
}
