// Package quota limits the rates at which clients use a broker.
//
// A [Table] holds the configured quotas and is part of the metadata image. It resolves a client
// to a [Limit] by Kafka's order of precedence.
package quota
