// Package quoratetest runs Quorate for the tests of a Kafka application: one broker or a cluster of three, on free ports
// of 127.0.0.1, inside the test's process. It needs no executable, container or TestMain.
//
//	cluster := quoratetest.Start(t, quoratetest.Config{Topics: map[string]int{"orders": 3}})
//	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...))
//
// The brokers, their consensus backends, sockets and files are those of `quorate serve`. A test can stop, kill, restart
// and cut off a [Node] to take its application through a failover.
//
// Clusters share nothing, so tests may run in parallel. A cluster handles no signals, never exits the process, and uses
// neither the default logger nor the default Prometheus registry. All methods may be called concurrently.
//
// A method that waits gives up when its context ends, or after two minutes, and says what it was waiting for.
package quoratetest
