// Package quota limits the rates at which clients use a broker.
//
// A [Table] holds the configured quotas and is part of the metadata image. It resolves a client
// to a [Limit] by Kafka's order of precedence. A [Limiter] tracks one broker's usage and says how
// long a connection has to pause. Usage is charged after the fact, so a request of any size is
// served and then paid off.
package quota
