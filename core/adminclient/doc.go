// Package adminclient computes what an operator sees of a cluster: brokers, topics, groups, their lag, and the plan of an
// offset reset. It asks the cluster as any Kafka client does, so a user sees only what its ACLs allow.
//
// Only CommitReset changes anything. The functions print nothing, keep no state and may run concurrently. The JSON form
// of the results is the output of the command line, which scripts rely on. Package health judges the cluster as a whole.
//
// Whatever both the command line and the console show belongs in this folder, and so does a new health rule.
package adminclient
