// Package service tests how a node running as a service responds to the operating system, the
// service manager and the operator. The tests need the integration build tag.
package service
