package schemas

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
)

// About the memory that the runtime takes for a message, and for any other value.
const messageCost, valueCost = 256, 32

var errWire = errors.New("it is not a Protobuf message")

// unmarshal returns nil after an error.
func (t *text) unmarshal(kind protoreflect.MessageDescriptor, payload []byte, depth int) protoreflect.Message {
	t.weigh(kind, payload, depth)
	if t.err != nil {
		return nil
	}
	m := dynamicpb.NewMessage(kind)
	if (proto.UnmarshalOptions{AllowPartial: true, RecursionLimit: 2 * maxDepth, Resolver: new(protoregistry.Types)}).Unmarshal(payload, m) != nil {
		t.fail(errWire) // the runtime's own words vary from build to build
		return nil
	}
	return m
}

// weigh spends what a message will take in memory before it is built: two bytes can stand for hundreds.
func (t *text) weigh(kind protoreflect.MessageDescriptor, b []byte, depth int) {
	for t.spend(messageCost); len(b) > 0 && t.enter(depth); {
		number, wire, tagSize := protowire.ConsumeTag(b)
		size := -1
		if tagSize > 0 {
			size = protowire.ConsumeFieldValue(number, wire, b[tagSize:])
		}
		if size < 0 {
			t.fail(errWire)
			return
		}
		stored, field := b[tagSize:tagSize+size], kind.Fields().ByNumber(number)
		b = b[tagSize+size:]
		if !t.spend(valueCost) || field == nil {
			continue
		}
		t.wrongTypes = t.wrongTypes || !field.IsList() && isDelimited(field.Kind()) != (wire == protowire.BytesType)
		if oneof := field.ContainingOneof(); oneof != nil { // setting one clears each of the others
			t.spend(oneof.Fields().Len())
		}
		switch {
		case field.Message() != nil && wire == protowire.BytesType:
			inner, _ := protowire.ConsumeBytes(stored)
			t.weigh(field.Message(), inner, depth+1)
		case field.Message() != nil && wire == protowire.StartGroupType:
			inner, _ := protowire.ConsumeGroup(number, stored)
			t.spend(len(stored)) // each level reads a group again to find its end
			t.weigh(field.Message(), inner, depth+1)
		case field.IsList() && field.Kind() != protoreflect.StringKind && field.Kind() != protoreflect.BytesKind:
			t.spend(len(stored) * valueCost) // packed numbers
		}
	}
}

func isDelimited(kind protoreflect.Kind) bool {
	return kind == protoreflect.StringKind || kind == protoreflect.BytesKind || kind == protoreflect.MessageKind
}

// message writes the fields by the names in the schema. Unlike Protobuf's own JSON, it has those with default values
// and those that the schema lacks, and its size is limited.
func (t *text) message(m protoreflect.Message, depth int) {
	if !t.enter(depth) || t.wellKnown(m) {
		return
	}
	t.literal("{")
	if m.Descriptor().ParentFile().Path() != "google/protobuf/any.proto" || !t.unpack(m, depth) {
		t.members(m, depth)
	}
	t.literal("}")
}

// unpack writes the members of an Any with those of the message that it holds, and reports whether it could.
func (t *text) unpack(packed protoreflect.Message, depth int) bool {
	const urlField = "type_url"
	fields := packed.Descriptor().Fields()
	url, value := packed.Get(fields.ByName(urlField)).String(), packed.Get(fields.ByName("value")).Bytes()
	name, files := protoreflect.FullName(url[strings.LastIndex(url, "/")+1:]), t.files
	standard := name.Parent() == "google.protobuf"
	if standard { // a schema need not import it
		files = protoregistry.GlobalFiles
	}
	found, err := files.FindDescriptorByName(name)
	kind, isMessage := found.(protoreflect.MessageDescriptor)
	if err != nil || !isMessage || !t.spend(len(value)) { // each level copies the bytes
		return false
	}
	m := t.unmarshal(kind, value, depth+1)
	if m == nil {
		if errors.Is(t.err, errWire) { // the message around it is still valid
			t.err = nil
		}
		return false
	}
	t.member(urlField)
	t.string(url)
	if standard || kind.Fields().ByName(urlField) != nil {
		t.member("value")
		t.message(m, depth+1)
	} else {
		t.members(m, depth)
	}
	return true
}

func (t *text) members(m protoreflect.Message, depth int) {
	t.unknownFields = t.unknownFields || len(m.GetUnknown()) > 0
	fields := m.Descriptor().Fields()
	for i := 0; i < fields.Len() && t.spend(4); i++ {
		if field := fields.Get(i); !field.HasPresence() || m.Has(field) {
			t.member(string(field.Name()))
			t.field(field, m.Get(field), depth+1)
		}
	}
	if unknown := m.GetUnknown(); isMessage(unknown) {
		t.numberedMembers(unknown, depth+1)
	} else {
		t.member("(unknown)")
		t.base64(unknown)
	}
}

// wellKnown writes a timestamp, a decimal and the like as one value, and reports whether it did. It goes by the file,
// since any schema may use the names of these types.
func (t *text) wellKnown(m protoreflect.Message) bool {
	switch file := m.Descriptor().ParentFile().Path(); file {
	case "confluent/type/decimal.proto":
		fields := m.Descriptor().Fields()
		return t.decimal(m.Get(fields.ByName("value")).Bytes(), int(m.Get(fields.ByName("scale")).Int()))
	case "google/protobuf/wrappers.proto":
		field := m.Descriptor().Fields().Get(0)
		t.single(field, m.Get(field), 0)
		return true
	case "google/protobuf/timestamp.proto", "google/protobuf/duration.proto", "google/protobuf/field_mask.proto", "google/protobuf/struct.proto":
		spaced, err := protojson.Marshal(m.Interface())
		out := bytes.NewBuffer(t.b)
		if err != nil || json.Compact(out, spaced) != nil { // out of range, so its fields are shown
			t.spend(proto.Size(m.Interface()) * valueCost) // the messages within it will be tried again
			return false
		}
		t.b = out.Bytes()
		return true
	}
	return false
}

func (t *text) field(field protoreflect.FieldDescriptor, v protoreflect.Value, depth int) {
	switch {
	case field.IsMap():
		var keys []protoreflect.MapKey
		v.Map().Range(func(key protoreflect.MapKey, _ protoreflect.Value) bool {
			keys = append(keys, key)
			return true
		})
		slices.SortFunc(keys, func(a, b protoreflect.MapKey) int { return cmp.Compare(a.String(), b.String()) })
		t.literal("{")
		for i := 0; i < len(keys) && t.spend(0); i++ {
			t.member(keys[i].String())
			t.single(field.MapValue(), v.Map().Get(keys[i]), depth)
		}
		t.literal("}")
	case field.IsList():
		t.literal("[")
		for i := 0; i < v.List().Len() && t.spend(0); i++ {
			t.element()
			t.single(field, v.List().Get(i), depth)
		}
		t.literal("]")
	default:
		t.single(field, v, depth)
	}
}

func (t *text) single(field protoreflect.FieldDescriptor, v protoreflect.Value, depth int) {
	switch field.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		t.message(v.Message(), depth)
	case protoreflect.EnumKind:
		if name := enumName(field.Enum(), v.Enum()); name != "" {
			t.string(name)
		} else {
			t.int(int64(v.Enum()))
		}
	case protoreflect.BoolKind:
		t.b = strconv.AppendBool(t.b, v.Bool())
	case protoreflect.StringKind:
		t.string(v.String())
	case protoreflect.BytesKind:
		t.base64(v.Bytes())
	case protoreflect.FloatKind:
		t.float(v.Float(), 32)
	case protoreflect.DoubleKind:
		t.float(v.Float(), 64)
	case protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.Fixed32Kind, protoreflect.Fixed64Kind:
		t.b = strconv.AppendUint(t.b, v.Uint(), 10)
	default:
		t.int(v.Int())
	}
}
