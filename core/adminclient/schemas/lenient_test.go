package schemas

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/quorate/quorate/core/adminclient/schemas/schemastest"
	"github.com/quorate/quorate/test/must"
)

type decoding struct{ name, schema, payload, want, doubt string }

func checkDecodings(t *testing.T, kind string, cases []decoding) {
	t.Helper()
	mock := new(schemastest.Registry)
	d := NewDecoder(registryAt(t, mock), Formats{Value: Schema}, 0)
	for _, c := range cases {
		r := d.Value(t.Context(), append(mock.Add(c.name, schemastest.Schema{Type: kind, Text: c.schema}), c.payload...), nil)
		if string(r.Text) != c.want || (r.Doubt == "") != (c.doubt == "") || !strings.Contains(r.Doubt, c.doubt) {
			t.Errorf("%s: got %s %q, want %s %q", c.name, shown(r), r.Doubt, c.want, c.doubt)
		}
	}
}

const proto3 = `syntax = "proto3"; `

// The cases that name Python, JavaScript or KafkaJS have the indexes that confluent-kafka, @confluentinc/schemaregistry
// and @kafkajs/confluent-schema-registry wrote. Those for Java follow Confluent's sources.
func TestMessageIndexes(t *testing.T) {
	const (
		events   = `message Paid { string payer = 1; } message Refunded { string reason = 1; } `
		tags     = `map<string, string> tags = 1; `
		order    = proto3 + `message Order { ` + tags + events + `}`
		spelled  = proto3 + `message Order { repeated TagsEntry tags = 1; message TagsEntry { option map_entry = true; string key = 1; string value = 2; } ` + events + `}`
		distinct = proto3 + `message Order { ` + tags + `message Paid { string payer = 1; } message Refunded { int32 cents = 1; } }`
		// descriptor is order as the JavaScript serializer registers it.
		descriptor = "CgdvLnByb3RvIqgBCgVPcmRlchIkCgR0YWdzGAEgAygLMhAuT3JkZXIuVGFnc0VudHJ5UgR0YWdzGjcKCVRhZ3NFbnRyeRIQCgNrZXkYASABKAlSA2tleRIUCgV2" +
			"YWx1ZRgCIAEoCVIFdmFsdWU6AjgBGhwKBFBhaWQSFAoFcGF5ZXIYASABKAlSBXBheWVyGiIKCFJlZnVuZGVkEhYKBnJlYXNvbhgBIAEoCVIGcmVhc29uYgZwcm90bzM="

		ada, late, red = "\x0a\x03ada", "\x0a\x04late", "\x0a\x0d\x0a\x06colour\x12\x03red"
	)
	checkDecodings(t, "PROTOBUF", []decoding{
		{"Java, the first", order, "\x04\x00\x00" + ada, `{"payer":"ada"}`, ""},
		{"Java, the second", order, "\x04\x00\x02" + late, `{"reason":"late"}`, "shown as Order.Refunded, but may be Order.Paid"},
		{"older Java, a map", spelled, "\x00" + red, `{"tags":{"colour":"red"}}`, ""},
		{"older Java, the first", spelled, "\x04\x00\x02" + ada, `{"payer":"ada"}`, "may be Order.Refunded"},
		{"older Java, the second", spelled, "\x04\x00\x04" + late, `{"reason":"late"}`, ""},
		{"Python, the first", descriptor, "\x04\x00\x02" + ada, `{"payer":"ada"}`, "may be Order.Refunded"},
		{"Python, the second", descriptor, "\x04\x00\x04" + late, `{"reason":"late"}`, ""},
		{"Python, printed by the registry", order, "\x04\x00\x04" + late, `{"reason":"late"}`, ""},
		{"unsigned indexes", descriptor, "\x02\x00\x02" + late, `{"reason":"late"}`, ""},
		{"JavaScript, the first", descriptor, "\x04\x00\x00" + ada, `{"payer":"ada"}`, ""},
		{"JavaScript, the second, which equals Python's first", descriptor, "\x04\x00\x02" + late, `{"payer":"late"}`, "may be Order.Refunded"},
		{"KafkaJS", order, red, `{"tags":{"colour":"red"}}`, ""},
		{"no indexes, two messages", proto3 + events, ada, `{"payer":"ada"}`, "may be Refunded"},
		{"no indexes, other fields", order, "\x10\x01", "", ""},
		{"the fields decide for the first", distinct, "\x04\x00\x02" + ada, `{"payer":"ada"}`, ""},
		{"the fields decide for the second", distinct, "\x04\x00\x02\x08\x05", `{"cents":5}`, ""},
		{"a field that only the less likely has", strings.Replace(order, "reason = 1", "reason = 2", 1), "\x04\x00\x02" + ada, `{"payer":"ada"}`, "may be Order.Refunded"},
		{"the map comes last", proto3 + `message Order { ` + events + tags + `}`, "\x04\x00\x02" + late, `{"reason":"late"}`, ""},
		{"two levels", proto3 + `message A { ` + tags + `message B { ` + tags + events + `} }`, "\x06\x00\x00\x00" + ada, `{"payer":"ada"}`, ""},
		{"only an entry", proto3 + `message A { ` + tags + `}`, "\x04\x00\x00" + ada, "", ""},
	})
}

func TestProtobufThatProtocRefuses(t *testing.T) {
	const one, entry = "\x00\x08\x01", "\x00\x0a\x05\x0a\x01k\x10\x01"
	checkDecodings(t, "PROTOBUF", []decoding{
		{"names that collide in JSON", proto3 + `message M { int32 a_b = 1; int32 aB = 2; }`, one, `{"a_b":1,"aB":0}`, ""},
		{"enums that share names", proto3 + `message M { B b = 1; } enum A { NONE = 0; X = 1; } enum B { NONE = 0; X = 1; x = 2; }`, one, `{"b":"X"}`, ""},
		{"an enum with an alias and without 0", proto3 + `message M { E e = 1; E f = 2; } enum E { X = 1; Y = 1; }`, one, `{"e":"X","f":0}`, ""},
		{"a reserved field", proto3 + `message M { reserved 1; reserved "n"; required int32 n = 1 [default = "x"]; }`, one, `{"n":1}`, ""},
		{"no syntax and no label", `message M { int32 n = 1; }`, one, `{"n":1}`, ""},
		{"an import for options", proto3 + `import "validate.proto"; message M { int32 n = 1 [(validate.rules).int32.gt = 0]; }`, one, `{"n":1}`, ""},
		{"an import twice", proto3 + strings.Repeat(`import "google/type/date.proto"; `, 2) + `message M { int32 n = 1; }`, one, `{"n":1}`, ""},
		{"unknown types elsewhere", proto3 + `message M { int32 n = 1; } service S { rpc F(A) returns (B); } extend C { int32 x = 9; }`, one, `{"n":1}`, ""},
		{
			"an entry with labels", proto3 + `package p; message M { repeated .p.M.MyMapEntry my_map = 1; message MyMapEntry { option map_entry = true; optional string key = 1; optional int32 value = 2; } }`,
			entry, `{"my_map":{"k":1}}`, "",
		},
		{
			"an entry with another name", proto3 + `message M { repeated Pair m = 1; message Pair { option map_entry = true; string key = 1; int32 value = 2; } }`,
			entry, `{"m":[{"key":"k","value":1}]}`, "",
		},
		{"Latin-1 in proto2", `message M { optional string s = 1; }`, "\x00\x0a\x02a\xe9", "{\"s\":\"a\ufffd\"}", "not UTF-8"},
	})
}

func TestEdition2024(t *testing.T) {
	var file descriptorpb.FileDescriptorProto
	must.NoError(t, prototext.Unmarshal([]byte(`syntax: "editions" edition: EDITION_2024 option_dependency: "rules.proto"
		options { features { enforce_naming_style: STYLE_LEGACY } }
		message_type { name: "M" visibility: VISIBILITY_EXPORT field { name: "n" number: 1 label: LABEL_OPTIONAL type: TYPE_INT32 } }`), &file))
	descriptor, err := proto.Marshal(&file)
	must.NoError(t, err)
	const edition, one = `/* it's new */ edition = "2024"; `, "\x00\x08\x01"
	checkDecodings(t, "PROTOBUF", []decoding{
		{"a descriptor", base64.StdEncoding.EncodeToString(descriptor), one, `{"n":1}`, ""},
		{"single quotes", `edition = '2024'; message M { int32 n = 1; }`, one, `{"n":1}`, ""},
		{"visibility", edition + `export message M { local enum E { A = 0; B = 1; } E e = 1; }`, one, `{"e":"B"}`, ""},
		{"those words as names", edition + `message M { local message = 1; } enum local { A = 0; B = 1; }`, one, `{"message":"B"}`, ""},
		{"an import for options", edition + `import option "rules.proto"; message M { int32 n = 1 [(rule) = 1]; }`, one, `{"n":1}`, ""},
		{"new features", edition + `option features.enforce_naming_style = STYLE_LEGACY; message M { int32 n = 1; }`, one, `{"n":1}`, ""},
		{"old features", edition + `message M { M m = 1 [features.message_encoding = DELIMITED]; }`, "\x00\x0b\x0c", `{"m":{}}`, ""},
	})
}

func TestAny(t *testing.T) {
	const schema = proto3 + `package p; import "google/protobuf/any.proto"; message M { google.protobuf.Any a = 1; } message Login { string user = 1; } message None {}`
	holding := func(name string, value []byte) []byte {
		return nested(1, nested(1, []byte("x/"+name)), nested(2, value))
	}
	record := func(name string, value []byte) string { return "\x00" + string(holding(name, value)) }
	ada, deep := nested(1, []byte("ada")), []byte{}
	for range 2 * maxDepth {
		deep = holding("p.M", deep)
	}
	checkDecodings(t, "PROTOBUF", []decoding{
		{"of the schema", schema, record("p.Login", ada), `{"a":{"type_url":"x/p.Login","user":"ada"}}`, ""},
		{"without fields", schema, record("p.None", nil), `{"a":{"type_url":"x/p.None"}}`, ""},
		{"well known", schema, record("google.protobuf.StringValue", ada), `{"a":{"type_url":"x/google.protobuf.StringValue","value":"ada"}}`, ""},
		{"unknown", schema, record("p.Other", ada), `{"a":{"type_url":"x/p.Other","value":"CgNhZGE="}}`, ""},
		{"malformed", schema, record("p.Login", ada[:3]), `{"a":{"type_url":"x/p.Login","value":"CgNh"}}`, ""},
		{"too deep", schema, record("p.M", deep), "", ""},
	})
}

func TestAvroThatLibrariesRefuse(t *testing.T) {
	with := func(field string) string {
		return `{"type":"record","name":"my-record","fields":[{"name":"f",` + field + `}]}`
	}
	decimal := func(rest string) string { return with(`"type":{"type":"bytes","logicalType":"decimal"` + rest + `}`) }
	const enum = `{"type":"enum","name":"E","symbols":["a-b"],"default":"c"}`
	checkDecodings(t, "", []decoding{
		{"padding", with(`"type":"int"`), "\x02\x00\x00", `{"f":1}`, "bytes are left"},
		{"null in quotes", with(`"type":["null","long"],"default":"null"`), "\x02\x0e", `{"f":7}`, ""},
		{"null for a string", with(`"type":"string","default":null`), "\x02a", `{"f":"a"}`, ""},
		{"false in quotes", with(`"type":"boolean","default":"false"`), "\x01", `{"f":true}`, ""},
		{"other attributes", with(`"type":"int","order":"UP","aliases":"g","doc":7,"default":1e999`), "\x02", `{"f":1}`, ""},
		{"comments", with(`"type":"int", /* " */ "doc":"a//b", "default":-Infinity // x` + "\n"), "\x02", `{"f":1}`, ""},
		{"a type defined twice", with(`"type":` + enum + `},{"name":"g","type":` + enum), "\x00\x00", `{"f":"a-b","g":"a-b"}`, ""},
		{"a type used first", with(`"type":{"type":"E"}},{"name":"g","type":` + enum), "\x00\x00", `{"f":"a-b","g":"a-b"}`, ""},
		{"a scale above the precision", decimal(`,"precision":64,"scale":127`), "\x02\x07", `{"f":"Bw=="}`, ""},
		{"a negative scale", decimal(`,"precision":4,"scale":-2`), "\x02\x07", `{"f":"Bw=="}`, ""},
		{"no precision", decimal(""), "\x02\x07", `{"f":"Bw=="}`, ""},
		{"a big decimal", with(`"type":{"type":"bytes","logicalType":"big-decimal"}`), "\x06\x02\x07\x04", `{"f":0.07}`, ""},
		{"a date that is long", with(`"type":{"type":"long","logicalType":"date"}`), "\x02", `{"f":1}`, ""},
		{"bytes from Confluent", `"bytes"`, "lamp", `"bGFtcA=="`, ""},
		{"no bytes", `{"type":"bytes"}`, "", `""`, ""},
		{"bytes from KafkaJS", `"bytes"`, "\x08lamp", `"bGFtcA=="`, "length"},
		{"an undefined type", with(`"type":"E"`), "\x00", "", ""},
	})
}

func TestNumberThatBeginsLikeAnID(t *testing.T) {
	for _, s := range []schemastest.Schema{stringSchema, {Type: "PROTOBUF", Text: protoCommon}, {Type: "JSON", Text: "{}"}} {
		mock := new(schemastest.Registry)
		id, r := mock.Add("s", s), registryAt(t, mock)
		number := binary.BigEndian.AppendUint64(nil, 20_000_000)
		if got := read(t, r, number); got != "int64 | 20000000 |" || !slices.Equal(id, number[:5]) {
			t.Errorf("%+v: got %s", s, got)
		}
		has(t, read(t, r, prefix(2), []byte("123")), "int64 | 36778547 |")
	}
}
