package main

import (
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/adminclient/schemas"
	"github.com/quorate/quorate/core/adminclient/schemas/schemastest"
)

func TestConsumeJudgesAnUnquotedPhraseByAllRecords(t *testing.T) {
	s := newSession(t)
	s.ok("", "topic create t")
	s.must(s.client(kgo.DefaultProduceTopic("t")).ProduceSync(s.ctx, kgo.StringRecord(`{"a":"Trick"}`), kgo.StringRecord(`{"a":"Trick or Treat"}`)).FirstErr())
	s.ok(`^1\n$`, `consume t -e -f %o\n --where`, "a = Trick or Treat")
	s.fails(cli.ExitUsage, "at position 11", "consume t -e --where", "a = Trick or Joke")
	s.ok(`^0\n$`, `consume t -n 1 -f %o\n --where`, "a != Trick or Treat")
	s.warned("is taken literally, but at position 12")
}

func TestConsumeDecodes(t *testing.T) {
	s, mock := newSession(t), &schemastest.Registry{User: "alice", Password: "secret"}
	server := httptest.NewTLSServer(mock)
	defer server.Close()
	ca, password := filepath.Join(t.TempDir(), "ca.pem"), filepath.Join(t.TempDir(), "password")
	s.must(os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	s.must(os.WriteFile(password, []byte("secret\n"), 0o600))
	registry := []string{"--schema-registry", server.URL, "--schema-registry-ca", ca, "--schema-registry-user", "alice", "--schema-registry-password-file", password}

	id := string(mock.Add("t-value", schemastest.Schema{Text: `{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}`}))
	s.ok("", "topic create t")
	s.must(s.client(kgo.DefaultProduceTopic("t")).ProduceSync(s.ctx,
		kgo.KeyStringRecord("\x00\x00\x00\x07", id+"\x02"), kgo.StringRecord(id), kgo.StringRecord(id), kgo.StringRecord("plain"),
		&kgo.Record{Value: []byte{0x54}, Headers: []kgo.RecordHeader{{Key: schemas.ValueHeader, Value: []byte(id)}}},
	).FirstErr())

	s.ok(`^\x00\x00\x00\x07:`+id+`\x02\n$`, `consume t -n 1 -f %k:%v\n`)
	s.ok(`^7:`+id+`\x02\n$`, `consume t -n 1 -f %k:%v\n --key-as Integer`)
	if s.stderr != "" || len(mock.Requests()) > 0 {
		t.Errorf("without a registry: %q, %q", s.stderr, mock.Requests())
	}
	s.ok(`^7:{"n":1}\n:`+id+`\n:`+id+`\n:plain\n:{"n":42}\n$`, `consume t -e -f %k:%v\n`, registry...)
	s.warned("t-0, offset 1: the value (schema 1) is read as stored")
	if strings.Count(s.stderr, "does not fit schema 1") != 1 {
		t.Errorf("got %q, want one warning", s.stderr)
	}
	s.ok(`^\x00\x00\x00\x07:{"n":1}\n$`, `consume t -n 1 -f %k:%v\n --key-as raw`, registry...)
	s.ok(`^{"n":1}\n$`, "consume t -n 1 -g group", registry...)
	s.ok(`^{"n":1}\n$`, "consume t -n 1 --share queue", registry...)
	s.ok(`^4\n$`, `consume t -n 1 -f %o\n --search "N":42`, registry...)
	s.ok(`^4\n$`, `consume t -e -f %o\n --where n>1`, registry...)
	s.fails(cli.ExitUsage, "at position 3, the field holds a number", "consume t -e --where n>1,000", registry...)

	profile := filepath.Join(filepath.Dir(password), "profile.yaml")
	s.must(os.WriteFile(profile, []byte("schema-registry: "+server.URL+"\nschema_registry_ca: "+ca+"\nschema-registry-user: alice\nschema-registry-password-file: password\n"), 0o600))
	s.ok(`^{"n":1}\n$`, "consume t -n 1 --profile", profile)
	s.ok("", "topic list --profile", profile)
	s.ok(`^`+id, "consume t -n 1 --profile", profile, "--schema-registry", server.URL+"/other", "--schema-registry-ca", ca)
	s.warned("the registry refuses access")

	either := mock.Add("u-value", schemastest.Schema{Type: "PROTOBUF", Text: `message M { map<string, string> m = 1; message A { int32 a = 1; } message B { int32 b = 1; } }`})
	s.ok("", "topic create u")
	s.must(s.client().ProduceSync(s.ctx, &kgo.Record{Topic: "u", Value: append(either, 4, 0, 2, 8, 1)}).FirstErr())
	s.ok(`^{"b":1}\n$`, "consume u -e", registry...)
	s.warned("u-0, offset 0: the value is ambiguous: it is shown as M.B, but may be M.A")

	s.ok(`^`+id, "consume t -n 1", registry[:4]...)
	s.warned("the registry refuses access")
	s.fails(cli.ExitUsage, "--schema-registry-password-file: is empty", "consume t", registry[:6]...)
	s.fails(cli.ExitUsage, "--schema-registry: is empty", "consume t", registry[2:]...)
	s.fails(cli.ExitUsage, "which is not raw, auto", "consume t --value-as avro")
	s.fails(cli.ExitUsage, "would lose the records", "consume t -g group --search a")
}
