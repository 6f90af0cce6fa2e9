package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/interp"
	"mvdan.cc/sh/v3/syntax"
)

// parseScript parses a script, and rewrites the idioms of compose files that the interpreter lacks.
func parseScript(source io.Reader, name string) (*syntax.File, error) {
	text, err := io.ReadAll(source)
	if err != nil {
		return nil, err
	}
	script, err := syntax.NewParser().Parse(bytes.NewReader(text), name)
	if err != nil { // unlike Bash, the parser takes every (( for arithmetic, even in ((sleep 5; create) &)
		var again error
		if script, again = syntax.NewParser(syntax.Variant(syntax.LangPOSIX)).Parse(bytes.NewReader(text), name); again != nil {
			return nil, err
		}
	}
	syntax.Walk(script, func(n syntax.Node) bool {
		if s, ok := n.(*syntax.Stmt); ok {
			rewritePortCheck(s)
		}
		return true
	})
	return script, nil
}

// rewritePortCheck makes "exec 3<>/dev/tcp/HOST/PORT" only connect, and "exec 3>&-" do nothing. Any use of the
// descriptor still fails.
func rewritePortCheck(s *syntax.Stmt) {
	call, ok := s.Cmd.(*syntax.CallExpr)
	if !ok || len(call.Args) != 1 || call.Args[0].Lit() != "exec" {
		return
	}
	extra := func(r *syntax.Redirect) bool {
		return r.N != nil && !slices.Contains([]string{"0", "1", "2"}, r.N.Value)
	}
	s.Redirs = slices.DeleteFunc(s.Redirs, func(r *syntax.Redirect) bool { return extra(r) && r.Word.Lit() == "-" })
	for _, r := range s.Redirs {
		if extra(r) && strings.HasPrefix(leadingText(r.Word.Parts), "/dev/tcp/") {
			r.N, r.Op, call.Args[0].Parts = nil, syntax.RdrOut, []syntax.WordPart{&syntax.Lit{Value: ":"}}
		}
	}
}

// leadingText returns the literal text with which a word begins.
func leadingText(parts []syntax.WordPart) string {
	if len(parts) > 0 {
		switch part := parts[0].(type) {
		case *syntax.Lit:
			return part.Value
		case *syntax.SglQuoted:
			return part.Value
		case *syntax.DblQuoted:
			return leadingText(part.Parts)
		}
	}
	return ""
}

// skipStopTraps removes SIGTERM and SIGINT from a trap, which the interpreter would refuse. Start scripts trap them to
// stop the broker, and runScript does that anyway.
func skipStopTraps(ctx context.Context, args []string) ([]string, error) {
	if args[0] != "trap" || len(args) < 3 {
		return args, nil
	}
	others := slices.DeleteFunc(slices.Clone(args[2:]), func(name string) bool {
		return slices.Contains([]string{"TERM", "15", "INT", "2"}, strings.TrimPrefix(strings.ToUpper(name), "SIG"))
	})
	if len(others) < len(args[2:]) {
		fmt.Fprintln(interp.HandlerCtx(ctx).Stderr, "sh: this trap will not run for SIGTERM or SIGINT; they stop the running programs instead")
	}
	if len(others) == 0 {
		return []string{":"}, nil
	}
	return slices.Concat(args[:2], others), nil
}
