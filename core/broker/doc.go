// Package broker assembles a broker: it constructs the components, connects them, starts them
// in dependency order and stops them in reverse.
//
// It reaches consensus only through consensus.Client, so a test can run a whole broker
// without a plugin process; those tests are in test/broker. The components are in the other
// folders of core, whose order docs/architecture.md explains.
package broker
