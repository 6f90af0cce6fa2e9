package acl

import "fmt"

// Filter selects bindings to list or delete. A nil string matches every value; a wildcard matches
// only the wildcard.
type Filter struct {
	Type ResourceType
	// If Kind is Match, the filter selects every pattern that covers the resource called Name.
	Kind                  PatternType
	Name, Principal, Host *string
	Operation             Operation
	Permission            Permission
}

// AnyBinding returns the filter that matches everything.
func AnyBinding() Filter {
	return Filter{Type: AnyResource, Kind: AnyPattern, Operation: AnyOperation, Permission: AnyPermission}
}

// Check returns an error if an enum value is unknown.
func (f Filter) Check() error {
	if known(resourceNames, f.Type) && known(patternNames, f.Kind) && known(operationNames, f.Operation) && known(permissionNames, f.Permission) {
		return nil
	}
	return fmt.Errorf("invalid ACL filter: resource type %s, pattern type %s, operation %s, permission %s", f.Type, f.Kind, f.Operation, f.Permission)
}

func (f Filter) matchesScope(s scope) bool {
	switch {
	case f.Type != AnyResource && f.Type != s.pattern.Type, !isNilOr(f.Principal, s.principal), !isNilOr(f.Host, s.host):
		return false
	case f.Kind == Match:
		return f.Name == nil || s.pattern.covers(*f.Name)
	}
	return (f.Kind == AnyPattern || f.Kind == s.pattern.Kind) && isNilOr(f.Name, s.pattern.Name)
}

func (f Filter) matchesEffect(o Operation, p Permission) bool {
	return (f.Operation == AnyOperation || f.Operation == o) && (f.Permission == AnyPermission || f.Permission == p)
}

func isNilOr(want *string, got string) bool { return want == nil || *want == got }
