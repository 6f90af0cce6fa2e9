package broker

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"

	"golang.org/x/sys/unix"
)

// A process that runs out of file descriptors cannot create a segment or sync a directory. That
// counts as a disk failure and stops the node, so the number of descriptors that clients can
// consume is limited.

// fileReserve is the maximum number of descriptors kept for connections between brokers, the
// admin listener, the commit log and short-lived files.
const fileReserve = 1024

// minListenerShare keeps the admin and cluster listeners usable under a very low limit.
const minListenerShare = 96

func reserveOf(limit int) int { return min(limit/8, fileReserve) }

// listenerShare returns how many connections the admin listener and the cluster listener may each
// take from the reserve.
func listenerShare(limit int) int { return max(reserveOf(limit)*3/8, minListenerShare) }

// MaxAdminConnections returns the admin listener's share of the process's open file limit.
func MaxAdminConnections() (int, error) {
	limit, err := fileLimit()
	return listenerShare(limit), err
}

// fileLimit returns how many files and connections the process may have open (ulimit -n).
func fileLimit() (int, error) {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return 0, fmt.Errorf("read the open file limit: %w", err)
	}
	return int(min(limit.Cur, math.MaxInt32)), nil
}

// within returns c with open partition files and client connections capped, so that part of limit
// stays in reserve. It warns about settings that exceed the caps.
func (c Config) within(limit int, log *slog.Logger) Config {
	log = log.With("component", "broker", "ulimit", limit)
	room := limit - reserveOf(limit)
	files, most := cmp.Or(c.Replica.MaxOpenFiles, limit/2), room*3/4
	if files > most { // the rest is for connections
		log.Warn("open partition files are capped below log.max.open.files: raise ulimit -n", "log_max_open_files", files, "most", most)
		files = most
	}
	c.Replica.MaxOpenFiles = files
	connections, most := c.Server.MaxConnections, room-files
	if connections > most {
		log.Warn("client connections are capped below max.connections: raise ulimit -n", "max_connections", connections, "most", most)
	}
	if connections == 0 || connections > most {
		c.Server.MaxConnections = most
	}
	c.connectionCap = most
	c.Server.MaxClusterConnections = min(c.Server.MaxClusterConnections, listenerShare(limit))
	return c
}
