// Package kafkaexporter serves the metrics that name topics and groups: those of the whole cluster, under the names of
// kafka_exporter, and a node's own for each topic. Each scrape shows only the names that its caller allows.
package kafkaexporter
