//go:build linux

package network

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/sleep"
)

const (
	// tunnelMTU is large, because every packet passes through this process.
	tunnelMTU = 60_000
	// packetsInFlight limits what a host's tunnel holds. Beyond it the kernel drops packets, as a router would.
	packetsInFlight = 1024
)

// Delay makes every packet between the present hosts take longer, by half of a round trip. Clients are not affected.
// Call it before the nodes start, and stop after they have ended.
//
// Not every kernel has netem, so each host routes these packets into a tunnel, and this process passes them on.
func (l *LAN) Delay(roundTrip time.Duration) (stop func() error, err error) {
	ctx, cancel := context.WithCancel(context.Background())
	var running errgroup.Group
	tunnels := map[netip.Addr]*os.File{}
	stop = func() (err error) {
		cancel()
		for _, tunnel := range tunnels {
			err = errors.Join(err, tunnel.Close())
		}
		return errors.Join(err, running.Wait())
	}
	for _, h := range l.hosts {
		tunnel, err := l.openTunnel(h)
		if err != nil {
			return nil, errors.Join(err, stop())
		}
		tunnels[h.address] = tunnel
	}
	for _, tunnel := range tunnels {
		line := make(chan packet, packetsInFlight)
		running.Go(func() error { return unlessClosed(receive(ctx, tunnel, line)) })
		running.Go(func() error { return unlessClosed(deliver(ctx, line, tunnels, roundTrip/2)) })
	}
	return stop, nil
}

// openTunnel returns the far end of a device to which a host routes its packets for the other hosts.
func (l *LAN) openTunnel(h *host) (tunnel *os.File, err error) {
	const device = "far0"
	request, err := unix.NewIfreq(device)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	err = h.namespace.Do(func() error {
		fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		// Only a file that has its device can be polled.
		if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
			return errors.Join(err, unix.Close(fd))
		}
		tunnel = os.NewFile(uintptr(fd), device)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("create a tunnel with /dev/net/tun: %w", err)
	}
	script := []string{fmt.Sprintf("link set %s mtu %d up", device, tunnelMTU)}
	for _, other := range l.hosts {
		if other != h {
			script = append(script, fmt.Sprintf("route add %s/32 dev %s src %s", other.address, device, h.address))
		}
	}
	if err := h.namespace.Run(strings.Join(script, "\n"), "ip", "-batch", "-"); err != nil {
		return nil, errors.Join(err, tunnel.Close())
	}
	return tunnel, nil
}

type packet struct {
	sent time.Time
	to   netip.Addr
	data []byte
}

// receive puts a host's packets on the line until its tunnel is closed.
func receive(ctx context.Context, tunnel *os.File, line chan<- packet) error {
	const version, headerBytes, destinationAt = 4, 20, 16
	defer close(line)
	buffer := make([]byte, tunnelMTU)
	for {
		n, err := tunnel.Read(buffer)
		if err != nil {
			return err
		}
		if n < headerBytes || buffer[0]>>4 != version { // the kernel also looks for IPv6 routers
			continue
		}
		select {
		case line <- packet{sent: time.Now(), to: netip.AddrFrom4([4]byte(buffer[destinationAt:])), data: append([]byte(nil), buffer[:n]...)}:
		case <-ctx.Done():
			return nil
		}
	}
}

// deliver passes each packet to its host once it is old enough.
func deliver(ctx context.Context, line <-chan packet, tunnels map[netip.Addr]*os.File, delay time.Duration) error {
	for p := range line {
		tunnel, known := tunnels[p.to]
		if !known || !sleep.For(ctx, delay-time.Since(p.sent)) {
			continue
		}
		if _, err := tunnel.Write(p.data); err != nil {
			return err
		}
	}
	return nil
}

func unlessClosed(err error) error {
	if errors.Is(err, os.ErrClosed) {
		return nil
	}
	return err
}
