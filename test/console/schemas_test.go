//go:build integration

package console

import (
	"context"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/adminclient/schemas/schemastest"
	"github.com/quorate/quorate/test/must"
)

// serialize runs testdata/serialize.py. It installs the client once for each checkout.
func (c *cluster) serialize(t *testing.T, topic string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*patience)
	defer cancel()
	venv := filepath.Join("..", "..", "bin", "python-serializers")
	python := filepath.Join(venv, "bin", "python")
	commands := [][]string{
		{need(t, "python3"), "-m", "venv", venv},
		{python, "-m", "pip", "install", "-q", "--no-compile", "confluent-kafka[avro,json,protobuf]==2.16.2"},
		{python, filepath.Join("testdata", "serialize.py"), c.Bootstrap()[0], c.RegistryURL, admin, password, topic},
	}
	if exec.CommandContext(ctx, python, "-m", "pip", "--version").Run() == nil {
		commands = commands[1:]
	}
	for _, args := range commands {
		if out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
	}
}

// contents returns the keys or the values of a list, without their labels.
func (b *browser) contents(part string) []string { return b.Texts(".records ." + part + " bdi") }

// awaitRegistry opens the page again until it has not run out of patience with the registry.
func (b *browser) awaitRegistry() {
	b.t.Helper()
	must.NoError(b.t, lab.Await(b.step(), "the schemas", func(context.Context) (bool, string) {
		b.Go(b.Address())
		return len(b.Texts(`.badge[title*="is slow"]`)) == 0, b.Text()
	}))
}

//test:long
func TestRecordsOfConfluentsSerializers(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "serialized", 1)
	c.serialize(t, "serialized")

	const avro = `{"id":9007199254740993,"ship_to":{"city":"Köln"},"total":19.90,"placed":"2026-01-31T09:30:00Z","note":null}`
	b := visit(t, admin, "topics/serialized/records?from=0")
	b.awaitRegistry()
	equal(t, "keys", b.contents("key"), []string{`"order-1"`, "2", "order-3", "null"})
	values := b.contents("value")
	values[2] = strings.ReplaceAll(values[2], " ", "") // the layout depends on the serializer's JSON library
	equal(t, "values", values, []string{avro, `{"id":2,"ship_to":{"city":"Lagos"},"placed":"2026-01-31T09:30:00Z"}`, `{"id":3,"ship_to":{"city":"Osaka"}}`, avro})
	b.Want("Avro, schema", "Protobuf, schema", "JSON Schema, schema")
	b.WantNot("not decoded")
	b.Check("records-decoded")

	b.Follow("0")
	b.Want(`"id": 9007199254740993`, `"city": "Köln"`)
	b.Check("record-decoded")
	stored := b.Download("Download the value")
	if stored[0] != 0 {
		t.Errorf("the download is %q, want the stored bytes", stored)
	}
	b.Follow("Hex") // of the key
	b.Want("00000000 00 00 00 00", `"city": "Köln"`)

	b.Go("topics/serialized/search")
	b.Fill("q", `"total": 19.90`)
	b.Follow("Search")
	b.Await("2 matches. Finished")
	equal(t, "the marked match", b.Texts(".match")[0], `"total":19.90`)

	b.Follow("Live tail")
	b.Await("Waiting for new records")
	c.write(t, &kgo.Record{Topic: "serialized", Value: stored})
	b.Await(avro)

	// Node 2 has no registry.
	b = visitAt(t, c.ProxiedRoot, admin, "topics/serialized/records?from=0")
	b.Want("no schema registry is configured; set admin/console/schema_registry/url", `{"1":2,"2":{"1":"Lagos"},"3":{"1":1769851800}}`, "JSON, schema", "Osaka")
	b.Check("records-without-registry")
}

//test:long
func TestRecordsThatCannotBeDecoded(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "undecodable", 1)
	text := c.Registry.Add("text", schemastest.Schema{Text: `"string"`})
	broken := c.Registry.Add("broken", schemastest.Schema{Type: "PROTOBUF", Text: `import "<img src=x onerror=alert(1)>";`})
	for _, value := range [][]byte{slices.Concat(text, []byte{0x7e}, []byte(markup[:63])), append(text, 0x7e), append(broken, 0), {0, 0, 1, 0, 0, 7}} {
		c.write(t, &kgo.Record{Topic: "undecodable", Key: []byte("ab"), Value: value})
	}
	b := visit(t, admin, "topics/undecodable/records?from=0")
	b.awaitRegistry()
	b.Want("<script>alert(1)</script>", "it ends too early", `it imports "<img src=x`, "schema 65536: the registry does not have it", "00 00 01 00 00 07")
	b.Check("records-undecoded")
	b.Fill("key-as", "Integer")
	b.Follow("Show")
	b.Follow("1")
	b.Want("int16", "24930", "The value is shown as it is stored: it does not fit schema")
	b.Check("record-undecoded")
	b.Go("topics/undecodable/search?q=absent")
	b.Await("search may miss some, because a value is not decoded")
}
