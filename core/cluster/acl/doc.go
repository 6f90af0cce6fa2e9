// Package acl is Kafka's model of access control lists.
//
// A [Binding] allows or denies one operation on the resources of a [Pattern] to one principal
// from one host. A [Set] holds a cluster's bindings and is part of the metadata image. A
// [Policy], which comes from the broker's configuration, decides a request against a set
// without locking or allocating.
//
// All enumerations are numbered as in Kafka's protocol, and are stored with those numbers.
package acl
