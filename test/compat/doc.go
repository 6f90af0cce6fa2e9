// Package compat runs real Kafka clients, unmodified, against clusters of real
// processes on every consensus backend: kcat (librdkafka), franz-go, the Java
// client, Python and Node.js clients, Kafka's command line tools, Streams, Connect and
// MirrorMaker 2.
//
// The tests have the build tag integration: `make compat`. A client that is not
// on the machine is skipped, loudly; test/run.sh installs what it may.
package compat
