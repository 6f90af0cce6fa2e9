package schemas

import (
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// relaxer removes from the files of a schema what does not affect the bytes. Registries check far less than protoc and
// Go's runtime do, so any of it may be invalid.
type relaxer struct {
	// plainEntries leaves a message with the option map_entry an ordinary message.
	plainEntries bool
	enumValues   int
}

func (r *relaxer) file(file *descriptorpb.FileDescriptorProto) {
	file.Service, file.Extension, file.SourceCodeInfo = nil, nil, nil
	if file.GetEdition() == descriptorpb.Edition_EDITION_2024 {
		file.Edition, file.OptionDependency = descriptorpb.Edition_EDITION_2023.Enum(), nil
	}
	r.types(file.GetMessageType(), file.GetEnumType())
	dropOptions(file.ProtoReflect())
}

func (r *relaxer) types(messages []*descriptorpb.DescriptorProto, enums []*descriptorpb.EnumDescriptorProto) {
	for _, e := range enums {
		r.enum(e)
	}
	for _, m := range messages {
		m.Extension, m.ExtensionRange, m.ReservedName, m.ReservedRange = nil, nil, nil, nil
		isEntry := !r.plainEntries && isWrittenEntry(m)
		if isEntry {
			m.Options.MapEntry, m.OneofDecl = new(true), nil
		}
		for _, field := range m.GetField() {
			field.DefaultValue = nil
			if field.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REQUIRED {
				field.Label = descriptorpb.FieldDescriptorProto_LABEL_OPTIONAL.Enum()
			}
			if isEntry {
				field.OneofIndex, field.Proto3Optional = nil, nil
			}
		}
		r.types(m.GetNestedType(), m.GetEnumType())
	}
}

// isWrittenEntry reports whether a text spells out the entry of a map, as Confluent's Java library did until 2024.
func isWrittenEntry(m *descriptorpb.DescriptorProto) bool {
	return slices.ContainsFunc(m.GetOptions().GetUninterpretedOption(), func(o *descriptorpb.UninterpretedOption) bool {
		return len(o.GetName()) == 1 && o.GetName()[0].GetNamePart() == "map_entry" && o.GetIdentifierValue() == "true"
	})
}

// enumSuffix and a number follow the name of each enum value. Java lets two enums of one scope share a name, and Go does not.
const enumSuffix = "__v"

// enum keeps the first name of each number, and puts 0 first, without a name if it has none.
func (r *relaxer) enum(e *descriptorpb.EnumDescriptorProto) {
	values, seen := []*descriptorpb.EnumValueDescriptorProto{{Number: new(int32(0))}}, map[int32]bool{}
	for _, v := range e.GetValue() {
		switch {
		case seen[v.GetNumber()]:
		case v.GetNumber() == 0:
			values[0] = v
		default:
			values = append(values, v)
		}
		seen[v.GetNumber()] = true
	}
	for _, v := range values {
		r.enumValues++
		v.Name = new(v.GetName() + enumSuffix + strconv.Itoa(r.enumValues))
	}
	e.Value, e.ReservedName, e.ReservedRange = values, nil, nil
	if e.Options != nil {
		e.Options.AllowAlias = nil
	}
}

// enumName returns the name that the schema gives a number, or "".
func enumName(e protoreflect.EnumDescriptor, n protoreflect.EnumNumber) string {
	value := e.Values().ByNumber(n)
	if value == nil {
		return ""
	}
	name := string(value.Name())
	if before, _, ok := strings.CutLast(name, enumSuffix); ok {
		return before
	}
	return name
}

// dropOptions removes the options that have not been interpreted, except for the features of an edition. No others
// affect decoding, so a schema need not bring their definitions.
func dropOptions(m protoreflect.Message) {
	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case field.Name() == "uninterpreted_option":
			list, kept := v.List(), 0
			for i := range list.Len() {
				if isFeature(list.Get(i).Message().Interface()) {
					list.Set(kept, list.Get(i))
					kept++
				}
			}
			list.Truncate(kept)
		case isNamingFeature(string(field.Name())):
			m.Clear(field)
		case field.Message() != nil && field.IsList():
			for i := range v.List().Len() {
				dropOptions(v.List().Get(i).Message())
			}
		case field.Message() != nil && !field.IsMap():
			dropOptions(v.Message())
		}
		return true
	})
}

func isFeature(m proto.Message) bool {
	option, _ := m.(*descriptorpb.UninterpretedOption)
	name := option.GetName()
	if len(name) == 0 || len(option.GetAggregateValue()) > 1<<10 || slices.ContainsFunc(name, (*descriptorpb.UninterpretedOption_NamePart).GetIsExtension) {
		return false
	}
	return len(name) <= 2 && name[0].GetNamePart() == "features" && !isNamingFeature(name[len(name)-1].GetNamePart())
}

// isNamingFeature reports whether a feature is one of those that edition 2024 has added.
func isNamingFeature(name string) bool {
	return name == "enforce_naming_style" || name == "default_symbol_visibility"
}
