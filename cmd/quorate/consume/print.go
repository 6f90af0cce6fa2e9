package consume

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/adminclient/schemas"
	"github.com/quorate/quorate/core/node/configs"
)

// printFlags say which records are printed, and how.
type printFlags struct {
	format, keyAs, valueAs string
	search, where          string
	registry               configs.SchemaRegistry
}

const registryFlag = "schema-registry"

func (f *printFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVarP(&f.format, "format", "f", `%v\n`, "how each record is printed")
	flags.StringVar(&f.keyAs, "key-as", "", "`format` of the keys: raw, auto, schema, protobuf or integer (default: raw, or auto with a registry)")
	flags.StringVar(&f.valueAs, "value-as", "", "`format` of the values, as for --key-as")
	flags.StringVar(&f.search, "search", "", "print only records whose key or value contains `TEXT`, in any case, after decoding")
	flags.StringVar(&f.where, "where", "", "print only records whose JSON value meets a `condition`, such as 'customer.name = Ada'")
	flags.StringVar(&f.registry.URL, registryFlag, "", "decode Avro, Protobuf and JSON Schema with the registry at this `URL`")
	flags.StringVar(&f.registry.User, registryFlag+"-user", "", "log in to the registry with this `name`")
	flags.StringVar(&f.registry.PasswordFile, registryFlag+"-password-file", "", "`file` with that user's password")
	flags.StringVar(&f.registry.CA, registryFlag+"-ca", "", "PEM `file` of the authorities to trust for the registry (default: the system's)")
	flags.StringVar(&f.registry.Cert, registryFlag+"-cert", "", "PEM `file` of a client certificate for the registry")
	flags.StringVar(&f.registry.Key, registryFlag+"-key", "", "PEM `file` of its key")
	cli.Keywords(cmd, "key-as", "value-as")
}

// newPrinter checks the flags.
func (f *printFlags) newPrinter(cmd *cobra.Command) (*printer, error) {
	formatter, err := kgo.NewRecordFormatter(f.format)
	if err != nil {
		return nil, cli.Usagef("--format %q: %w", f.format, err)
	}
	registry, key, err := f.registry.Open()
	if err != nil {
		return nil, cli.Usagef("--%s: %w", strings.TrimSuffix(registryFlag+"-"+strings.ReplaceAll(key, "_", "-"), "-url"), err)
	}
	usual := string(schemas.Raw)
	if registry != nil {
		usual = string(schemas.Auto)
	}
	keyAs, valueAs := cmp.Or(f.keyAs, usual), cmp.Or(f.valueAs, usual)
	known := []string{string(schemas.Raw), string(schemas.Auto), string(schemas.Schema), string(schemas.Protobuf), string(schemas.Integer)}
	if err := cmp.Or(cli.OneOf("key-as", keyAs, known...), cli.OneOf("value-as", valueAs, known...)); err != nil {
		return nil, err
	}
	p := &printer{cmd: cmd, formatter: formatter}
	if formats := (schemas.Formats{Key: schemas.Format(keyAs), Value: schemas.Format(valueAs)}); formats.Key != schemas.Raw || formats.Value != schemas.Raw {
		p.decoder = schemas.NewDecoder(registry, formats, 0)
	}
	p.matcher, err = f.matcher(cmd)
	return p, err
}

// matcher returns nil if every record is to be printed.
func (f *printFlags) matcher(cmd *cobra.Command) (*records.Matcher, error) {
	changed := cmd.Flags().Changed
	if !changed("search") && !changed("where") {
		return nil, nil
	}
	if changed("group") || changed("share") {
		return nil, cli.Usagef("a search cannot be used with --group or --share: the group would lose the records that do not match")
	}
	matcher, err := records.Query{Text: f.search, Where: f.where}.Compile()
	if err != nil {
		return nil, cli.Usagef("%w", err)
	}
	return matcher, nil
}

// maxWarnings bounds the reasons for not decoding that a command reports.
const maxWarnings = 10

// printer turns records into output.
type printer struct {
	cmd       *cobra.Command
	formatter *kgo.RecordFormatter
	decoder   *schemas.Decoder // nil to print the stored bytes
	matcher   *records.Matcher // nil to print every record
	warned    []string
	doubted   bool // warnOfDoubt has warned
}

// append appends a record to out, unless a search leaves it out.
func (p *printer) append(ctx context.Context, out []byte, r *kgo.Record) (_ []byte, printed bool) {
	var decoded records.Decoded
	if p.decoder != nil {
		// A record that an interrupt overtakes is still committed, so it must not be printed undecoded.
		ctx = context.WithoutCancel(ctx)
		decoded.Key = p.decoder.Key(ctx, r.Key, lastHeader(r, schemas.KeyHeader))
		decoded.Value = p.decoder.Value(ctx, r.Value, lastHeader(r, schemas.ValueHeader))
		p.warn(r, "key", decoded.Key)
		p.warn(r, "value", decoded.Value)
	}
	if p.matcher != nil {
		if _, found := p.matcher.Find(&records.Record{Key: r.Key, Value: r.Value, Decoded: decoded}); !found {
			return out, false
		}
	}
	r.Key, r.Value = decoded.Key.Or(r.Key), decoded.Value.Or(r.Value)
	return p.formatter.AppendRecord(out, r), true
}

// err returns why the search must stop, or nil.
func (p *printer) err() error {
	if p.matcher == nil || p.matcher.Err() == nil {
		return nil
	}
	return cli.Usagef("%w", p.matcher.Err())
}

// doubt returns why the records so far may be the answer to another condition than the one that was meant, or nil.
func (p *printer) doubt() *records.ConditionError {
	if p.matcher == nil {
		return nil
	}
	return p.matcher.Doubt()
}

// warnOfDoubt warns at most once.
func (p *printer) warnOfDoubt() {
	if doubt := p.doubt(); doubt != nil && !p.doubted {
		p.doubted = true
		cli.Warnf(p.cmd, "%s", doubt.Warning())
	}
}

func lastHeader(r *kgo.Record, name string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == name {
			return h.Value
		}
	}
	return nil
}

// warn reports each reason for the first record that has it.
func (p *printer) warn(r *kgo.Record, part string, got schemas.Reading) {
	if got.Doubt != "" { // every time, because nothing in the output marks such a record
		cli.Warnf(p.cmd, "%s-%d, offset %d: the %s is ambiguous: %s", r.Topic, r.Partition, r.Offset, part, got.Doubt)
	}
	if got.Problem == nil || len(p.warned) > maxWarnings {
		return
	}
	reason := got.Problem.Error()
	if slices.Contains(p.warned, part+reason) {
		return
	}
	if p.warned = append(p.warned, part+reason); len(p.warned) > maxWarnings {
		cli.Warnf(p.cmd, "more records cannot be decoded, for other reasons")
		return
	}
	how := "as stored"
	if got.Text != nil {
		how = "without its schema"
	}
	if label := got.Label(); label != "" {
		part += " (" + label + ")"
	}
	cli.Warnf(p.cmd, "%s-%d, offset %d: the %s is read %s, like any later one with this problem: %s", r.Topic, r.Partition, r.Offset, part, how, reason)
}
