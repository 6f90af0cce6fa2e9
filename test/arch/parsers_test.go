package arch

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// codeRule forbids calls and string literals in the files of the product.
type codeRule struct {
	in      paths // of files
	code    *regexp.Regexp
	because string
}

// product holds the code that may see what a person has typed.
var product = paths{"cmd", "core", "!core/parse"}

// codeRules keep one parser for each kind of value, and one writer for the files that a person names.
var codeRules = []codeRule{{
	in: product, code: regexp.MustCompile(`^time\.Parse(Duration|InLocation)?\(`),
	because: "use parse.Time or parse.Duration",
}, {
	in: product, code: regexp.MustCompile(`\.Duration(Slice)?(VarP?\(&|P?\(")`),
	because: "pflag has a parser of its own; use cli.DurationVar",
}, {
	in: product, code: regexp.MustCompile(`^"(kb|[kmg]ib)"$|^strings\.(Cut|Has|Trim)\w*\(.*"[kKMG]i?B"\)$|^humanize\.Parse`),
	because: "use parse.Size or parse.Rate",
}, {
	in: product, code: regexp.MustCompile(`^os\.(UserHomeDir|ExpandEnv)\(|^"~/"$`),
	because: "use parse.Path",
}, {
	in: product, code: regexp.MustCompile(`^unicode\.(BOMOverride|UTF16)\(`),
	because: "use parse.TextReader",
}, {
	// Other code takes apart addresses that have been checked, or that a socket reports.
	in:      paths{"cmd/quorate", "cmd/internal", "core/adminclient", "core/node/configs/values.go", "core/node/configs/kafkaenv", "!cmd/internal/adminhttp/find.go"},
	code:    regexp.MustCompile(`^(net\.SplitHostPort|netip\.ParseAddrPort|url\.Parse)\(|^strings\.\w+\(.*://"\)$`),
	because: "use parse.Address",
}, {
	// The demo writes only to its scratch directory.
	in:      paths{"cmd/quorate", "cmd/internal", "core/node/snapshotfile", "core/node/metadatarecovery", "!cmd/quorate/demo"},
	code:    regexp.MustCompile(`^(os|root)\.(Create|CreateTemp|WriteFile|OpenFile)\(`),
	because: "use package outputfile, which handles pipes, links and owners",
}}

// checkCode returns the violations of codeRules in a file, whose name is relative to the module.
func checkCode(name string, source []byte) (violations []string, err error) {
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, name, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for n := range ast.Preorder(f) {
		var code string
		switch n := n.(type) {
		case *ast.CallExpr:
			code = types.ExprString(n)
		case *ast.BasicLit:
			code = n.Value
		default:
			continue
		}
		for _, r := range codeRules {
			if r.in.has(name) && r.code.MatchString(code) {
				violations = append(violations, fmt.Sprintf("%s: %s is not allowed here: %s", fset.Position(n.Pos()), code, r.because))
			}
		}
	}
	return violations, nil
}

func TestOneParserForEachKind(t *testing.T) {
	module, files := os.DirFS("../.."), 0
	for _, folder := range []string{"cmd", "core"} {
		err := fs.WalkDir(module, folder, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			files++
			source, err := fs.ReadFile(module, name)
			if err != nil {
				return err
			}
			violations, err := checkCode(name, source)
			for _, v := range violations {
				t.Error(v)
			}
			return err
		})
		if err != nil || files == 0 {
			t.Fatalf("read %d files: %v", files, err)
		}
	}
}

func TestCodeRules(t *testing.T) {
	for code, want := range map[string]int{
		`time.ParseDuration(s)`: 1, `cmd.Flags().DurationVar(&d, "wait", 0, "")`: 1, `flags.Duration("wait", 0, "")`: 1,
		`map[string]int{"kib": 1024}`: 1, `strings.CutSuffix(s, "MiB")`: 1, `os.UserHomeDir()`: 1,
		`net.SplitHostPort(s)`: 1, `strings.Cut(s, "://")`: 1, `os.Create(path)`: 1,
		`time.Duration(n)`: 0, `parse.Duration(s)`: 0, `cli.DurationVar(flags, &d, "wait", 0, "")`: 0,
	} {
		if got, err := checkCode("cmd/quorate/topic/new.go", []byte("package p\nvar _ = "+code)); err != nil || len(got) != want {
			t.Errorf("%s: got %q, %v, want %d violations", code, got, err, want)
		}
	}
}
