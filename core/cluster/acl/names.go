package acl

import (
	"fmt"
	"strings"
)

// ResourceType is a kind of resource.
type ResourceType int8

// The resource types. AnyResource occurs only in filters.
const (
	AnyResource ResourceType = iota + 1
	Topic
	Group
	Cluster
	TransactionalID
	DelegationToken
	User
)

// PatternType determines how a pattern's name is compared with a resource's.
type PatternType int8

// The pattern types. AnyPattern and Match occur only in filters.
const (
	AnyPattern PatternType = iota + 1
	Match
	Literal
	Prefixed
)

// Operation is an action that a client performs on a resource.
type Operation int8

// The operations. AnyOperation occurs only in filters; All stands for every operation in a binding.
const (
	AnyOperation Operation = iota + 1
	All
	Read
	Write
	Create
	Delete
	Alter
	Describe
	ClusterAction
	DescribeConfigs
	AlterConfigs
	IdempotentWrite
	CreateTokens
	DescribeTokens
)

// Permission is the effect of a binding.
type Permission int8

// The permissions. AnyPermission occurs only in filters.
const (
	AnyPermission Permission = iota + 1
	Deny
	Allow
)

var (
	resourceNames   = []string{"any", "topic", "group", "cluster", "transactional-id", "delegation-token", "user"}
	patternNames    = []string{"any", "match", "literal", "prefixed"}
	permissionNames = []string{"any", "deny", "allow"}
	operationNames  = []string{
		"any", "all", "read", "write", "create", "delete", "alter", "describe", "cluster-action",
		"describe-configs", "alter-configs", "idempotent-write", "create-tokens", "describe-tokens",
	}
)

func (t ResourceType) String() string { return nameOf(resourceNames, t) }
func (t PatternType) String() string  { return nameOf(patternNames, t) }
func (o Operation) String() string    { return nameOf(operationNames, o) }
func (p Permission) String() string   { return nameOf(permissionNames, p) }

func known[T ~int8](names []string, v T) bool { return v >= 1 && int(v) <= len(names) }

func nameOf[T ~int8](names []string, v T) string {
	if !known(names, v) {
		return fmt.Sprintf("unknown (%d)", int8(v))
	}
	return names[v-1]
}

// ParseOperation accepts describe-configs, DescribeConfigs and DESCRIBE_CONFIGS alike.
func ParseOperation(name string) (Operation, error) {
	bare := strings.NewReplacer("-", "", "_", "", " ", "")
	for o := All; known(operationNames, o); o++ {
		if strings.EqualFold(bare.Replace(name), bare.Replace(o.String())) {
			return o, nil
		}
	}
	return 0, fmt.Errorf("unknown operation %q: use one of %s", name, strings.Join(operationNames[1:], ", "))
}

var operationsOf = map[ResourceType][]Operation{
	Topic:           {Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs},
	Group:           {Read, Delete, Describe, DescribeConfigs, AlterConfigs},
	Cluster:         {Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite},
	TransactionalID: {Write, Describe},
	DelegationToken: {Describe},
	User:            {CreateTokens, DescribeTokens},
}

// Operations returns the operations that apply to the type. The caller must not change the slice.
func (t ResourceType) Operations() []Operation { return operationsOf[t] }
