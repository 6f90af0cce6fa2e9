package schemas

import (
	"context"
	_ "embed" // for builtinFiles
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/protoutil"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

// builtinFiles are those that registries let a schema import without a reference, beyond the ones that come with protoc.
//
//go:embed builtin.txt
var builtinFiles string

// rootFile is the name of a schema among its references. Registries do not store one.
const rootFile = "(schema)"

// compileProtobuf compiles the sources, of which the last is the schema and the others are its references.
func compileProtobuf(ctx context.Context, sources []source) (*schema, error) {
	s, err := linkProtobuf(ctx, sources, relaxer{})
	if err != nil { // what a text calls the entry of a map may not have that form
		s, err = linkProtobuf(ctx, sources, relaxer{plainEntries: true})
	}
	if err != nil {
		return nil, err
	}
	return &schema{kind: "Protobuf", write: s.write}, nil
}

func linkProtobuf(ctx context.Context, sources []source, r relaxer) (*protobufSchema, error) {
	l := protobufLinker{relaxer: r, texts: map[string]string{}, linked: map[string]linker.File{}}
	for _, s := range slices.Backward(sources) {
		l.texts[s.name] = s.text
	}
	l.texts[rootFile] = sources[len(sources)-1].text
	root, err := l.load(ctx, rootFile)
	if l.missing != "" && (err != nil || root.Messages().Len() == 0) {
		return nil, fmt.Errorf("it imports %.100q, but has no reference of that name", l.missing)
	}
	if err != nil {
		return nil, err
	}
	s := &protobufSchema{files: new(protoregistry.Files), listsEntries: l.listsEntries}
	s.file, err = validated(root, s.files)
	return s, err
}

// protobufLinker resolves the names in a schema. Unlike the library's compiler, it leaves out protoc's further checks.
type protobufLinker struct {
	relaxer relaxer
	texts   map[string]string
	linked  map[string]linker.File // nil while a file's imports are loaded
	symbols linker.Symbols
	// missing is an import without a reference. It does no harm if it only defines options.
	missing      string
	listsEntries bool
}

var errNoImport = errors.New("no such file")

// load finds files only in memory. The built-in ones come first, because decoding relies on their types.
func (l *protobufLinker) load(ctx context.Context, name string) (linker.File, error) {
	switch done, seen := l.linked[name]; {
	case done != nil:
		return done, nil
	case seen:
		return nil, fmt.Errorf("the imports of %.100q form a cycle", name)
	case ctx.Err() != nil:
		return nil, ctx.Err()
	}
	if standard, err := protocompile.WithStandardImports(protocompile.CompositeResolver{}).FindFileByPath(name); err == nil {
		return linker.NewFileRecursive(standard.Desc)
	}
	text, ok := builtinFile(name)
	if !ok {
		text, ok = l.texts[name]
	}
	if !ok {
		return nil, errNoImport
	}
	file, isDescriptor, err := parseProtobuf(name, text)
	if err != nil {
		return nil, err
	}
	if name == rootFile {
		l.listsEntries = isDescriptor || hasWrittenEntry(file.GetMessageType())
	}
	l.linked[name] = nil
	l.linked[name], err = l.link(ctx, file)
	return l.linked[name], err
}

func (l *protobufLinker) link(ctx context.Context, file *descriptorpb.FileDescriptorProto) (linker.File, error) {
	l.relaxer.file(file)
	var imports linker.Files
	names, public := file.GetDependency(), file.GetPublicDependency()
	file.Dependency, file.PublicDependency, file.WeakDependency = nil, nil, nil
	for i, name := range names {
		if slices.Contains(file.Dependency, name) {
			continue
		}
		imported, err := l.load(ctx, name)
		if errors.Is(err, errNoImport) {
			l.missing = name
			continue
		}
		if err != nil {
			return nil, err
		}
		if slices.Contains(public, int32(i)) {
			file.PublicDependency = append(file.PublicDependency, int32(len(imports)))
		}
		imports, file.Dependency = append(imports, imported), append(file.Dependency, name)
	}
	problems := reporter.NewHandler(nil)
	linked, err := linker.Link(parser.ResultWithoutAST(file), imports, &l.symbols, problems)
	if err != nil {
		return nil, err
	}
	_, err = options.InterpretOptions(linked, problems)
	return linked, err
}

func hasWrittenEntry(messages []*descriptorpb.DescriptorProto) bool {
	return slices.ContainsFunc(messages, func(m *descriptorpb.DescriptorProto) bool {
		return isWrittenEntry(m) || hasWrittenEntry(m.GetNestedType())
	})
}

func builtinFile(name string) (text string, ok bool) {
	_, text, ok = strings.Cut(builtinFiles, "\n-- "+name+" --\n")
	text, _, _ = strings.Cut(text, "\n-- ")
	return text, ok
}

// parseProtobuf reads a .proto file, or a descriptor in base64, which is what some serializers register.
func parseProtobuf(name, text string) (file *descriptorpb.FileDescriptorProto, isDescriptor bool, err error) {
	if binary, err := base64.StdEncoding.DecodeString(text); err == nil {
		file = new(descriptorpb.FileDescriptorProto)
		err = proto.UnmarshalOptions{RecursionLimit: maxDepth, DiscardUnknown: true}.Unmarshal(binary, file)
		file.Name = &name
		return file, true, err
	}
	problems := reporter.NewHandler(nil)
	tree, err := parser.Parse(name, strings.NewReader(asEdition2023(text)), problems)
	if err == nil {
		err = checkDepth(tree)
	}
	if err != nil {
		return nil, false, err
	}
	result, err := parser.ResultFromAST(tree, false, problems)
	if err != nil {
		return nil, false, err
	}
	return result.FileDescriptorProto(), false, nil
}

// checkDepth protects the stack of the compiler, which follows the values of options recursively.
func checkDepth(tree ast.Node) error {
	depth := 0
	return ast.Walk(tree, &ast.SimpleVisitor{}, ast.WithBefore(func(ast.Node) error {
		depth++
		if depth > maxDepth {
			return errors.New("it is nested too deeply")
		}
		return nil
	}), ast.WithAfter(func(ast.Node) error {
		depth--
		return nil
	}))
}

// validated rebuilds a file and its imports with the runtime's own checks. The compiler trusts a descriptor that it has
// not parsed itself, and the runtime may panic on a malformed one.
func validated(file protoreflect.FileDescriptor, done *protoregistry.Files) (protoreflect.FileDescriptor, error) {
	if known, err := done.FindFileByPath(file.Path()); err == nil {
		return known, nil
	}
	for i := range file.Imports().Len() {
		if _, err := validated(file.Imports().Get(i).FileDescriptor, done); err != nil {
			return nil, err
		}
	}
	rebuilt, err := protodesc.NewFile(protoutil.ProtoFromFileDescriptor(file), done)
	if err != nil {
		return nil, err
	}
	return rebuilt, done.RegisterFile(rebuilt)
}
