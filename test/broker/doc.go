// Package broker tests whole brokers in the test's process, with Kafka clients. The sockets and files are real, and the
// metadata log is a fake that the test controls.
package broker
