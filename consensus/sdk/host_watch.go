package sdk

import (
	"context"
	"io"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// hostPoll is the polling interval for the parent process and the lease. These checks
// cover hosts that are frozen or pass no descriptor.
const hostPoll = 200 * time.Millisecond

// silentShare sets the fraction of the lease after which a host counts as silent. With the
// default lease, this equals the controller's broker session timeout.
const silentShare = 6

// watchHost returns a channel that receives the reason once the host is considered dead: EOF on the descriptor named by
// fd, a change of parent process, or an expired lease.
func watchHost(s *Server, fd string) <-chan string {
	gone := make(chan string, 2)
	if n, err := strconv.Atoi(fd); err == nil && n > 2 && isReadEnd(n) {
		syscall.CloseOnExec(n)
		go func() {
			f := os.NewFile(uintptr(n), "host")
			_, _ = io.Copy(io.Discard, f) // the host never writes, so this returns only when it exits
			gone <- "its end of the pipe was closed"
		}()
	}
	go func() { gone <- s.pollHost(os.Getppid()) }()
	return gone
}

// isReadEnd reports whether a descriptor can be the host's pipe. A launcher may have closed it, as Python's subprocess
// does by default, and its number then belongs to another file.
func isReadEnd(fd int) bool {
	var info unix.Stat_t
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0)
	if err != nil || flags&unix.O_ACCMODE == unix.O_WRONLY || unix.Fstat(fd, &info) != nil {
		return false
	}
	return info.Mode&unix.S_IFMT == unix.S_IFIFO
}

func (s *Server) pollHost(parent int) string {
	last := time.Now()
	for range time.Tick(hostPoll) {
		if os.Getppid() != parent {
			return "the parent process changed"
		}
		now := time.Now()
		if paused := now.Sub(last) > 5*hostPoll; paused {
			// This process was suspended, not the host, whose calls are waiting.
			s.lastCall.Store(int64(now.Sub(s.created)))
		}
		last = now
		if s.silentFor(now, 1) {
			return "no call came for longer than the lease"
		}
		if s.silentFor(now, silentShare) {
			s.handOver()
		}
	}
	return "the clock has stopped" // a ticker's channel is never closed
}

// silentFor reports whether the host has been silent for longer than lease/part.
func (s *Server) silentFor(now time.Time, part time.Duration) bool {
	s.mu.Lock()
	lease := s.lease
	s.mu.Unlock()
	return lease > 0 && now.Sub(s.created)-time.Duration(s.lastCall.Load()) > lease/part
}

// handOver transfers leaderships away from a silent host, which would otherwise block all
// decisions until its lease expires. It returns immediately, and runs one attempt at a
// time.
func (s *Server) handOver() {
	groups, _ := s.openGroups()
	leads := slices.ContainsFunc(groups, func(g *group) bool {
		_, _, ok := g.transferTarget()
		return ok
	})
	if !leads || !s.handingOver.CompareAndSwap(false, true) {
		return
	}
	s.log.Warn("the host is silent: transferring leadership")
	go func() {
		defer s.handingOver.Store(false)
		s.transferAll(context.Background())
	}()
}
