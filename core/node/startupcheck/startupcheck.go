// Package startupcheck has what the parts of a starting node share: the owner of the data directory, the check of an address, and
// the error for a configuration that does not fit.
package startupcheck

import (
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

// ConfigError is a failure that a restart would repeat: the configuration does not match the
// data directory, the cluster or the files that it names.
type ConfigError struct{ Err error }

func (e *ConfigError) Error() string { return e.Err.Error() }

func (e *ConfigError) Unwrap() error { return e.Err }

// Misconfigured marks err, which may be nil, as a *ConfigError.
func Misconfigured(err error) error {
	if err == nil {
		return nil
	}
	return &ConfigError{err}
}

// Identity returns the owner that cfg expects its data directory to have.
func Identity(cfg configs.Config) datadir.Identity {
	return datadir.Identity{ClusterID: cfg.Cluster.ID, NodeID: cfg.Node.ID, Backend: cfg.Consensus.Backend, Incarnation: cfg.Consensus.Incarnation}
}
