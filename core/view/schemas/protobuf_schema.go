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
	compiler := protocompile.Compiler{MaxParallelism: 1, Resolver: resolverOf(sources)}
	linked, err := compiler.Compile(ctx, rootFile)
	if err != nil {
		return nil, err
	}
	file, err := validated(linked[0], new(protoregistry.Files))
	if err != nil {
		return nil, err
	}
	return &schema{kind: "Protobuf", write: func(out *text, f frame) { writeProtobuf(out, file, f) }}, nil
}

// resolverOf finds imports only in memory. The built-in files come first, because decoding relies on their types.
func resolverOf(sources []source) protocompile.Resolver {
	standard := protocompile.WithStandardImports(protocompile.CompositeResolver{})
	return protocompile.ResolverFunc(func(name string) (found protocompile.SearchResult, err error) {
		if found, err = standard.FindFileByPath(name); err == nil {
			return found, nil
		}
		text, ok := builtinFile(name)
		if name == rootFile {
			text, ok = sources[len(sources)-1].text, true
		} else if at := slices.IndexFunc(sources, func(s source) bool { return s.name == name }); !ok && at >= 0 {
			text, ok = sources[at].text, true
		}
		if !ok {
			return found, fmt.Errorf("it imports %.100q, but has no reference of that name", name)
		}
		if found.Proto, err = parseProtobuf(name, text); err != nil {
			return found, errors.New(err.Error()) // the compiler would replace a syntax error's position with that of the import
		}
		return found, nil
	})
}

func builtinFile(name string) (text string, ok bool) {
	_, text, ok = strings.Cut(builtinFiles, "\n-- "+name+" --\n")
	text, _, _ = strings.Cut(text, "\n-- ")
	return text, ok
}

// parseProtobuf reads a .proto file, or a descriptor in base64, which is what some serializers register.
func parseProtobuf(name, text string) (*descriptorpb.FileDescriptorProto, error) {
	file := new(descriptorpb.FileDescriptorProto)
	if binary, err := base64.StdEncoding.DecodeString(text); err == nil {
		if err := (proto.UnmarshalOptions{RecursionLimit: maxDepth, DiscardUnknown: true}).Unmarshal(binary, file); err != nil {
			return nil, err
		}
		file.Name = &name
		setJSONNames(file.GetMessageType())
		dropOptions(file.ProtoReflect())
		return file, nil
	}
	problems := reporter.NewHandler(nil)
	tree, err := parser.Parse(name, strings.NewReader(text), problems)
	if err == nil {
		err = checkDepth(tree)
	}
	if err != nil {
		return nil, err
	}
	result, err := parser.ResultFromAST(tree, true, problems)
	if err != nil {
		return nil, err
	}
	file = result.FileDescriptorProto()
	dropOptions(file.ProtoReflect())
	return file, nil
}

// setJSONNames gives each field a name for JSON. Generated code may omit them, which the compiler takes for a conflict.
func setJSONNames(messages []*descriptorpb.DescriptorProto) {
	for _, m := range messages {
		for _, field := range m.GetField() {
			field.JsonName = field.Name
		}
		setJSONNames(m.GetNestedType())
	}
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

// isFeature also accepts allow_alias, without which an enum may be invalid.
func isFeature(m proto.Message) bool {
	option, _ := m.(*descriptorpb.UninterpretedOption)
	name := option.GetName()
	if len(name) == 0 || len(option.GetAggregateValue()) > 1<<10 || slices.ContainsFunc(name, (*descriptorpb.UninterpretedOption_NamePart).GetIsExtension) {
		return false
	}
	return len(name) <= 2 && (name[0].GetNamePart() == "features" || name[0].GetNamePart() == "allow_alias")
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
