package schemas

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/quorate/quorate/core/adminclient/schemas/schemastest"
	"github.com/quorate/quorate/test/must"
)

func registryAt(t testing.TB, h http.Handler) *Registry {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	r, err := NewRegistry(Config{URL: server.URL})
	must.NoError(t, err)
	return r
}

// shown describes a reading as LABEL | TEXT | PROBLEM.
func shown(r Reading) string {
	if r.Problem == nil {
		return fmt.Sprintf("%s | %s |", r.Label(), r.Text)
	}
	return fmt.Sprintf("%s | %s | %v", r.Label(), r.Text, r.Problem)
}

func read(t testing.TB, r *Registry, stored ...[]byte) string {
	return shown(NewDecoder(r, Formats{Value: Auto}, 0).Value(t.Context(), slices.Concat(stored...), nil))
}

func has(t testing.TB, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got  %.600s\nwant %s", got, want)
	}
}

func varint(number protowire.Number, n uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, number, protowire.VarintType), n)
}

func nested(number protowire.Number, parts ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
}

const avroAddress = `{"type":"record","name":"Address","namespace":"geo","fields":[
	{"name":"city","type":"string"},{"name":"kind","type":{"type":"enum","name":"Kind","symbols":["HOME","WORK"]}},{"name":"was","type":["null","Kind"]}]}`

const avroOrder = `{"type":"record","name":"shop.Order","fields":[
	{"name":"id","type":"long"},{"name":"to","type":"geo.Address"},{"name":"paid","type":"boolean"},
	{"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
	{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},{"name":"due","type":{"type":"int","logicalType":"date"}},
	{"name":"slot","type":{"type":"int","logicalType":"time-millis"}},{"name":"weights","type":{"type":"array","items":"double"}},
	{"name":"tags","type":{"type":"map","values":"float"}},{"name":"hash","type":{"type":"fixed","name":"Hash","size":2}},
	{"name":"next","type":["null","Order"]}]}`

func encodedOrder(t testing.TB) []byte {
	var known avro.SchemaCache
	_, err := known.Parse(avroAddress)
	must.NoError(t, err)
	order, err := known.Parse(avroOrder)
	must.NoError(t, err)
	at := time.Date(2026, 1, 31, 9, 0, 0, 5e6, time.UTC)
	b, err := order.Encode(map[string]any{
		"id": int64(math.MaxInt64), "to": map[string]any{"city": "Köln\x1b\"", "kind": "WORK", "was": "HOME"}, "paid": true, "total": big.NewRat(-5, 100),
		"at": at, "due": at, "slot": 90 * time.Minute, "weights": []float64{1500000, math.NaN()}, "tags": map[string]float32{"a": 0.1}, "hash": []byte{0xff, 0}, "next": nil,
	})
	must.NoError(t, err)
	return b
}

func TestAvro(t *testing.T) {
	mock := new(schemastest.Registry)
	r := registryAt(t, mock)
	mock.Add("geo/address", schemastest.Schema{Text: avroAddress})
	id := mock.Add("orders-value", schemastest.Schema{Text: avroOrder, References: []schemastest.Reference{{Name: "geo.Address", Subject: "geo/address", Version: 1}}})
	order := encodedOrder(t)
	const want = `{"id":9223372036854775807,"to":{"city":"Köln\u001b\"","kind":"WORK","was":"HOME"},"paid":true,"total":-0.05,` +
		`"at":"2026-01-31T09:00:00.005Z","due":"2026-01-31","slot":"01:30:00","weights":[1500000,"NaN"],"tags":{"a":0.1},"hash":"/wA=","next":null} |`
	has(t, read(t, r, id, order), "Avro, schema 2 | "+want)
	has(t, read(t, r, id, order[:len(order)-1]), "schema 2 |  | it does not fit schema 2: it ends too early")
	has(t, read(t, r, id, order, []byte{0}), "Avro, schema 2 | "+want)
	if got := mock.Requests(); !slices.Equal(got, []string{"/schemas/ids/2", "/subjects/geo%2Faddress/versions/1"}) {
		t.Errorf("three records took the requests %q", got)
	}
	guid := schemastest.GUID(2)
	has(t, shown(NewDecoder(r, Formats{Key: Schema}, 0).Key(t.Context(), order, append([]byte{1}, guid[:]...))), guid.String()+" | "+want)

	// A block may give its size, after a negative count.
	has(t, read(t, r, mock.Add("a", schemastest.Schema{Text: `{"type":"array","items":"int"}`}), []byte{3, 4, 2, 4, 2, 6, 0}), "| [1,2,3] |")
}

const protoCommon = `syntax = "proto3"; package shop; message Address { string city = 1; }`

const protoOrder = `syntax = "proto3";
package shop;
import "shop/common.proto";
import "confluent/meta.proto";
import "confluent/type/decimal.proto";
import "google/protobuf/timestamp.proto";
import "google/type/date.proto";
option java_package = "com.example";
message Other {}
message Outer {
  message Order {
    enum Status { option allow_alias = true; PLACED = 0; NEW = 0; PAID = 1; }
    uint64 id = 1 [(confluent.field_meta) = { doc: "the id" }];
    Address ship_to = 2;
    Status status = 3;
    repeated sint32 sizes = 4;
    map<string, bool> flags = 5;
    google.protobuf.Timestamp at = 6;
    google.type.Date due = 7;
    confluent.type.Decimal total = 8;
    optional string note = 9;
    repeated Order parts = 10;
  }
}`

func encodedMessage() []byte {
	return slices.Concat([]byte{4, 2, 0}, varint(1, math.MaxUint64), nested(2, nested(1, []byte("Köln"))), nested(4, []byte{1, 4}),
		nested(5, nested(1, []byte("gift")), varint(2, 1)), nested(6, varint(1, 86400)), nested(7, varint(1, 2026)),
		nested(8, nested(1, []byte{4, 0xd2}), varint(3, 2)), varint(99, 7))
}

func TestProtobuf(t *testing.T) {
	mock := new(schemastest.Registry)
	r := registryAt(t, mock)
	mock.Add("common", schemastest.Schema{Type: "PROTOBUF", Text: protoCommon})
	id := mock.Add("orders-value", schemastest.Schema{Type: "PROTOBUF", Text: protoOrder, References: []schemastest.Reference{{Name: "shop/common.proto", Subject: "common", Version: 1}}})
	const want = `Protobuf, schema 2 | {"id":18446744073709551615,"ship_to":{"city":"Köln"},"status":"PLACED","sizes":[-1,2],"flags":{"gift":true},` +
		`"at":"1970-01-02T00:00:00Z","due":{"year":2026,"month":0,"day":0},"total":12.34,"parts":[],"99":7} |`
	message := encodedMessage()
	has(t, read(t, r, id, message), want)
	has(t, shown(NewDecoder(r, Formats{Value: Auto}, 0).Value(t.Context(), message[3:], slices.Concat(id, message[:3]))), want)
	has(t, read(t, r, id, []byte{0}), "Protobuf, schema 2 | {} |")
	has(t, read(t, r, id, []byte{2, 4}), "does not fit schema 2: the schema has no such message")
	has(t, read(t, r, id, message[:len(message)-1]), "does not fit schema 2: it is not a Protobuf message")

	edition := `edition = "2023"; message M { M m = 1 [features.message_encoding = DELIMITED]; int32 n = 2; }`
	has(t, read(t, r, mock.Add("e", schemastest.Schema{Type: "PROTOBUF", Text: edition}), []byte{0, 0x0b, 0x10, 5, 0x0c}), `| {"m":{"n":5}} |`)
}

func TestProtobufAsDescriptor(t *testing.T) {
	file := new(descriptorpb.FileDescriptorProto)
	must.NoError(t, prototext.Unmarshal([]byte(`name: "a.proto" syntax: "proto3" dependency: "google/protobuf/duration.proto" message_type { name: "M"
		field { name: "id" number: 1 type: TYPE_INT64 }
		field { name: "time_left" number: 2 type: TYPE_MESSAGE type_name: ".google.protobuf.Duration" } }`), file))
	descriptor, err := proto.Marshal(file)
	must.NoError(t, err)
	mock := new(schemastest.Registry)
	id := mock.Add("s", schemastest.Schema{Type: "PROTOBUF", Text: base64.StdEncoding.EncodeToString(descriptor)})
	has(t, read(t, registryAt(t, mock), id, []byte{0}, varint(1, 7), nested(2, varint(1, 90))), `| {"id":7,"time_left":"90s"} |`)
}

func TestBuiltinFilesCompile(t *testing.T) {
	text := `syntax = "proto3";`
	for line := range strings.Lines(builtinFiles) {
		if strings.HasPrefix(line, "-- ") {
			text += fmt.Sprintf("import %q;", strings.Fields(line)[1])
		}
	}
	if _, err := compile(t.Context(), "PROTOBUF", []source{{text: text}}); err != nil || strings.Count(text, "import") < 20 {
		t.Errorf("%s: %v", text, err)
	}
}

func TestJSONSchema(t *testing.T) {
	mock := new(schemastest.Registry)
	r := registryAt(t, mock)
	id := mock.Add("j", schemastest.Schema{Type: "JSON", Text: `{"$ref":"other.json"}`, References: []schemastest.Reference{{Name: "other.json", Subject: "other", Version: 1}}})
	has(t, read(t, r, id, []byte(`{"a": 1}`)), `JSON Schema, schema 1 | {"a": 1} |`)
	has(t, read(t, r, id, []byte(`{"a"`)), "schema 1 |  | it does not fit schema 1: it is not JSON")
}

func TestWithoutRegistry(t *testing.T) {
	const id = "\x00\x00\x00\x00\x07"
	message := string(slices.Concat(varint(1, math.MaxUint64), nested(2, []byte("hi")), nested(2, nested(1, []byte("in"))), nested(3, []byte{0xff}), []byte{0x25, 0, 0, 0xc0, 0x3f}))
	const fields = `{"1":-1,"2":["hi",{"1":"in"}],"3":"0xff","4":1.5}`
	for _, c := range []struct {
		format       Format
		stored, want string
	}{
		{Auto, "", " |  |"},
		{Auto, "hello", " |  |"},
		{Auto, "hi", " |  |"}, // also field 13 with the value 105
		{Auto, `{"a":1}`, " |  |"},
		{Auto, "\x89PNG", " |  |"},
		{Auto, id + `{"a":1}`, `JSON, schema 7 | {"a":1} |`},
		{Auto, id + "\x08Anna", "schema 7 |  | no schema registry is configured"},
		{Auto, id + "\x00" + message, "Protobuf fields, schema 7 | " + fields + " | no schema registry is configured"},
		{Auto, message, "Protobuf fields | " + fields + " |"},
		{Auto, "\x00\x00\x00\x2a", "int32 | 42 |"},
		{Auto, "\x00\x00\x00\x00\x00\x00\x01\x00", "int64 | 256 |"},
		{Auto, "\x00\x00\x01\x9c\x00\x00\x00\x00", "int64 | 1769526525952 |"},
		{Auto, "\xff\xff\xff\xff\xff\xff\xff\xfe", "int64 | -2 |"},
		{Raw, "\x00\x00\x00\x2a", " |  |"},
		{Integer, "\x80\x00", "int16 | -32768 |"},
		{Integer, "abc", " |  | it is not an integer of 1, 2, 4 or 8 bytes"},
		{Protobuf, "hi", `Protobuf fields | {"13":105} |`},
		{Protobuf, id + "\x00hi", `Protobuf fields, schema 7 | {"13":105} |`},
		{Protobuf, "{}", " |  | it is not a Protobuf message"},
		{Schema, id + "\x04ab", "schema 7 |  | no schema registry is configured"},
		{Schema, "plain", " |  | " + errNoID.Error()},
	} {
		if got := shown(NewDecoder(nil, Formats{Key: c.format}, 0).Key(t.Context(), []byte(c.stored), nil)); got != c.want {
			t.Errorf("%q as %s:\ngot  %s\nwant %s", c.stored, c.format, got, c.want)
		}
	}
	if got := NewDecoder(nil, Formats{Value: Integer}, 0).Value(t.Context(), nil, nil); got.Text != nil || got.Problem != nil {
		t.Errorf("null is read as %s", shown(got))
	}
}

func TestHostileSchemasAndRecords(t *testing.T) {
	doubling := `{"type":"record","name":"R0","fields":[]}`
	for i := range 60 {
		doubling = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":"R%d"}]}`, i+1, doubling, i)
	}
	var deep []byte
	for range 2 * maxDepth {
		deep = nested(1, deep)
	}
	malformed, err := proto.Marshal(&descriptorpb.FileDescriptorProto{MessageType: []*descriptorpb.DescriptorProto{{
		Name: new("M"), Field: []*descriptorpb.FieldDescriptorProto{{Name: new("a"), Number: new(int32(1)), OneofIndex: new(int32(5))}},
	}}})
	must.NoError(t, err)
	const recursive = `syntax = "proto3"; message M { repeated M m = 1; }`
	for name, c := range map[string]struct {
		kind, schema string
		payload      []byte
		want         string
	}{
		"records that double":    {"", doubling, nil, "more than 8 MiB"},
		"countless nulls":        {"", `{"type":"array","items":"null"}`, binary.AppendVarint(nil, math.MaxInt64), "more than 8 MiB"},
		"a long list":            {"", `{"type":"record","name":"L","fields":[{"name":"n","type":["null","L"]}]}`, bytes.Repeat([]byte{2}, 1000), "100 levels"},
		"a forged length":        {"", `"string"`, binary.AppendVarint(nil, 1<<60), "ends too early"},
		"a large record":         {"", `"bytes"`, make([]byte, maxStoredBytes+1), "more than 4 MiB"},
		"a large schema":         {"", `"int"` + strings.Repeat(" ", maxSchemaBytes), nil, "more than 1 MiB"},
		"a deep schema":          {"", strings.Repeat(`{"type":"array","items":`, 20_000) + `"int"` + strings.Repeat("}", 20_000), nil, "cannot be used"},
		"an unknown type":        {"XML", "<a/>", nil, "not Avro, Protobuf or JSON Schema"},
		"deep messages":          {"PROTOBUF", recursive, append([]byte{0}, deep...), "100 levels"},
		"many messages":          {"PROTOBUF", recursive, append([]byte{0}, bytes.Repeat(nested(1), 1<<20)...), "too many fields"},
		"a long name":            {"PROTOBUF", strings.Replace(recursive, " m ", " "+strings.Repeat("m", 100_000)+" ", 1), append([]byte{0}, bytes.Repeat(nested(1), 1000)...), "more than 8 MiB"},
		"a deep option":          {"PROTOBUF", "option (a) = " + strings.Repeat("{a:", 10_000) + "1" + strings.Repeat("}", 10_000) + ";", nil, "nested too deeply"},
		"an import of a file":    {"PROTOBUF", `import "builtin.txt";`, nil, "has no reference of that name"},
		"a malformed descriptor": {"PROTOBUF", base64.StdEncoding.EncodeToString(malformed), []byte{0, 8, 1}, "cannot be used"},
	} {
		t.Run(name, func(t *testing.T) {
			mock := new(schemastest.Registry)
			got := read(t, registryAt(t, mock), mock.Add("s", schemastest.Schema{Type: c.kind, Text: c.schema}), c.payload)
			has(t, got, "schema 1 |  | ")
			has(t, got, c.want)
		})
	}
	has(t, shown(NewDecoder(nil, Formats{Value: Protobuf}, 0).Value(t.Context(), deep, nil)), " |  | it is too large to decode: it is nested")
}

// FuzzDecode reads any bytes with any schema, and without one. Avro's library must find a record to end at the same byte.
func FuzzDecode(f *testing.F) {
	f.Add(strings.Replace(avroOrder, `"geo.Address"`, avroAddress, 1), encodedOrder(f))
	f.Add(strings.Replace(protoOrder, `import "shop/common.proto";`, "", 1)+"message Address { string city = 1; }", encodedMessage())
	f.Add(`syntax = "proto2"; import "google/protobuf/struct.proto"; message M { optional group G = 1 { required M m = 2; } oneof o { google.protobuf.Value v = 3; bytes b = 4; } }`, []byte{0, 0x0b, 0x12, 0, 0x0c, 0x1a, 2, 0x20, 1})
	f.Add(`["null",{"type":"map","values":{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}}]`, []byte("\x02\x02\x02k0123456789abcdef\x00"))
	f.Fuzz(func(t *testing.T, definition string, stored []byte) {
		check := func(what string, b []byte) {
			if len(b) > maxTextBytes || !isJSON(b) {
				t.Errorf("%s: got %.300q", what, b)
			}
		}
		for _, format := range []Format{Auto, Schema, Protobuf, Integer} {
			if r := NewDecoder(nil, Formats{Value: format}, 0).Value(t.Context(), stored, []byte(definition)); r.Text != nil {
				check(string(format), r.Text)
			}
		}
		for _, kind := range []string{"AVRO", "PROTOBUF"} {
			s, err := compile(t.Context(), kind, []source{{text: definition}})
			if err != nil {
				continue
			}
			var out text
			s.write(&out, frame{payload: stored})
			if out.finish() != nil {
				continue
			}
			check(kind, out.b)
			if theirs, err := avro.Parse(definition); err == nil && kind == "AVRO" && theirs.Root().Type != "bytes" {
				var v any
				if rest, err := theirs.Decode(stored, &v); err == nil && len(rest) > 0 {
					t.Errorf("got %s, but the library leaves %d bytes", out.b, len(rest))
				}
			}
		}
	})
}
