package quota

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Kafka's entity types.
const (
	UserType     = "user"
	ClientIDType = "client-id"
)

const maxNameBytes = 1024

// Entity is the subject of a quota: a user, a client id, or a combination of both.
type Entity struct{ User, ClientID Name }

// Name is one part of an entity. The zero value means that the entity lacks the part.
type Name struct {
	Scope Scope
	Value string // set only if Scope is One
}

// Scope determines which users or client ids a Name matches. Its numeric values are persisted.
type Scope int8

// The scopes.
const (
	Absent Scope = iota
	Each
	One
)

// Default stands for each user or client id that has no quota of its own.
var Default = Name{Scope: Each}

// Named returns the name of one user or client id.
func Named(value string) Name { return Name{Scope: One, Value: value} }

// NameOf converts a name from Kafka's protocol, where nil means the default.
func NameOf(value *string) Name {
	if value == nil {
		return Default
	}
	return Named(*value)
}

func (n Name) resolve(value string) Name {
	if n == Default {
		return Named(value)
	}
	return n
}

func (n Name) compare(other Name) int {
	return cmp.Or(cmp.Compare(n.Scope, other.Scope), cmp.Compare(n.Value, other.Value))
}

// Set adds a part, given in the form that Kafka's protocol uses.
func (e *Entity) Set(entityType string, name *string) error {
	part := &e.User
	if entityType == ClientIDType {
		part = &e.ClientID
	}
	switch {
	case entityType != UserType && entityType != ClientIDType:
		return fmt.Errorf("quotas for entity type %.64q are not supported: use %s or %s", entityType, UserType, ClientIDType)
	case part.Scope != Absent:
		return fmt.Errorf("entity type %s is given twice", entityType)
	case name != nil && (*name == "" || len(*name) > maxNameBytes || !utf8.ValidString(*name)):
		return fmt.Errorf("the name of a %s must be 1 to %d bytes of UTF-8", entityType, maxNameBytes)
	}
	*part = NameOf(name)
	return nil
}

// Parts yields the type and name of each part in the form that Kafka's protocol uses.
func (e Entity) Parts(yield func(entityType string, name *string) bool) {
	part := func(entityType string, n Name) bool {
		if n == Default {
			return yield(entityType, nil)
		}
		return n.Scope == Absent || yield(entityType, &n.Value)
	}
	if part(UserType, e.User) {
		part(ClientIDType, e.ClientID)
	}
}

func (e Entity) String() string {
	var parts []string
	for entityType, name := range e.Parts {
		if name == nil {
			parts = append(parts, "the default "+entityType)
		} else {
			parts = append(parts, fmt.Sprintf("%s %q", entityType, *name))
		}
	}
	return strings.Join(parts, " with ")
}
