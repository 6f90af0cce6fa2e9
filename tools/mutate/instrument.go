package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"strings"
)

// operators lists the switch for each binary operator and its mutants, in the order of
// their ids. Equality needs no switch of its own.
var operators = map[token.Token]struct {
	function string
	mutants  []token.Token
}{
	token.EQL: {"", []token.Token{token.NEQ}},
	token.NEQ: {"", []token.Token{token.EQL}},
	token.LSS: {"mutateLss", []token.Token{token.GEQ, token.LEQ}},
	token.LEQ: {"mutateLeq", []token.Token{token.GTR, token.LSS}},
	token.GTR: {"mutateGtr", []token.Token{token.LEQ, token.GEQ}},
	token.GEQ: {"mutateGeq", []token.Token{token.LSS, token.GTR}},
	token.ADD: {"mutateAdd", []token.Token{token.SUB}},
	token.SUB: {"mutateSub", []token.Token{token.ADD}},
	token.MUL: {"mutateMul", []token.Token{token.QUO}},
	token.QUO: {"mutateQuo", []token.Token{token.MUL}},
	token.REM: {"mutateRem", []token.Token{token.MUL}},
}

// instrument returns the package's mutants and the instrumented sources, keyed by file name.
func instrument(pkg *goPackage) ([]mutant, map[string]string) {
	r := rewriter{pkg: pkg, repetitions: map[string]int{}}
	sources := map[string]string{}
	for i, file := range pkg.syntax {
		if !ast.IsGenerated(file) {
			r.source, r.base = pkg.sources[i], file.FileStart
			sources[pkg.GoFiles[i]] = r.file(file)
		}
	}
	return r.mutants, sources
}

type rewriter struct {
	pkg         *goPackage
	mutants     []mutant
	repetitions map[string]int // by key

	source             string // text of the current file, which starts at base
	base               token.Pos
	function, checksum string // name and hash of the current declaration
}

func (r *rewriter) text(from, to token.Pos) string { return r.source[from-r.base : to-r.base] }

func (r *rewriter) file(file *ast.File) string {
	var b strings.Builder
	done := file.FileStart
	for _, decl := range file.Decls {
		r.function, r.checksum = declarationName(decl), checksum(r.text(decl.Pos(), decl.End()))
		b.WriteString(r.text(done, decl.Pos()) + r.rewrite(decl))
		done = decl.End()
	}
	return b.String() + r.text(done, file.FileEnd)
}

func declarationName(decl ast.Decl) string {
	f, ok := decl.(*ast.FuncDecl)
	switch {
	case !ok:
		return "var"
	case f.Recv == nil:
		return f.Name.Name
	}
	return strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*") + "." + f.Name.Name
}

// rewrite returns the source of root with switches in place of its operators.
func (r *rewriter) rewrite(root ast.Node) string {
	var b strings.Builder
	done := root.Pos()
	ast.Inspect(root, func(n ast.Node) bool {
		if e, ok := n.(ast.Expr); ok && r.isConstant(e) {
			return false // A constant cannot be switched at run time.
		}
		replacement := r.replace(n)
		if replacement != "" {
			b.WriteString(r.text(done, n.Pos()) + replacement)
			done = n.End()
		}
		return replacement == ""
	})
	return b.String() + r.text(done, root.End())
}

// replace returns the switch for n, or "" if n itself has no mutants.
func (r *rewriter) replace(n ast.Node) string {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		return r.binary(n)
	case *ast.UnaryExpr:
		if n.Op == token.SUB {
			id := r.add(n.OpPos, "", n.Op, types.ExprString(n.X), token.ADD)
			return fmt.Sprintf("mutateNeg%s(%d, %s)", r.typeArgument(n, n.X), id, r.rewrite(n.X))
		}
	case *ast.IncDecStmt:
		opposite := token.INC
		if n.Tok == token.INC {
			opposite = token.DEC
		}
		id := r.add(n.TokPos, types.ExprString(n.X), n.Tok, "", opposite)
		x := r.rewrite(n.X)
		// Unlike an if statement, a call is allowed in the header of a loop.
		return fmt.Sprintf("func() { if mutateOn(%d) { %s%s } else { %s%s } }()", id, x, opposite, x, n.Tok)
	}
	return ""
}

func (r *rewriter) binary(e *ast.BinaryExpr) string {
	op, ok := operators[e.Op]
	if !ok || r.is(e, types.IsString) {
		return ""
	}
	id := r.add(e.OpPos, types.ExprString(e.X), e.Op, types.ExprString(e.Y), op.mutants...)
	x, y := r.rewrite(e.X), r.rewrite(e.Y)
	if op.function == "" {
		return fmt.Sprintf("((%s %s %s) != mutateOn(%d))", x, e.Op, y, id)
	}
	call := fmt.Sprintf("%s%s(%d, %s, %s)", op.function, r.typeArgument(e, e.X), id, x, y)
	if r.is(e, types.IsBoolean) {
		return "(" + call + " == true)" // untyped, like the comparison
	}
	return call
}

// add registers the mutants of one operator and returns the id of the first.
func (r *rewriter) add(pos token.Pos, left string, op token.Token, right string, mutants ...token.Token) int {
	first := len(r.mutants) + 1
	for i, to := range mutants {
		key := r.function + ": " + strings.TrimSpace(fmt.Sprintf("%s [%s to %s] %s", left, op, to, right))
		r.repetitions[key]++
		if n := r.repetitions[key]; n > 1 {
			key += fmt.Sprint(" #", n)
		}
		r.mutants = append(r.mutants, mutant{
			id: first + i, position: r.pkg.fset.Position(pos), function: r.function, checksum: r.checksum, key: key,
		})
	}
	return first
}

// typeArgument spells out the operand's type where inference would get it wrong:
// 1<<n - 1 takes its type from its context, not from its operands.
func (r *rewriter) typeArgument(e, operand ast.Expr) string {
	if !r.mayBeUntyped(e) {
		return ""
	}
	return "[" + types.TypeString(types.Default(r.pkg.info.TypeOf(operand)), func(p *types.Package) string {
		if p.Path() == r.pkg.ImportPath {
			return ""
		}
		return p.Name()
	}) + "]"
}

func (r *rewriter) mayBeUntyped(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.UnaryExpr:
		return r.mayBeUntyped(e.X)
	case *ast.BinaryExpr:
		return r.mayBeUntyped(e.X) && (e.Op == token.SHL || e.Op == token.SHR || r.mayBeUntyped(e.Y))
	}
	return r.isConstant(e)
}

func (r *rewriter) isConstant(e ast.Expr) bool { return r.pkg.info.Types[e].Value != nil }

func (r *rewriter) is(e ast.Expr, kind types.BasicInfo) bool {
	basic, ok := r.pkg.info.TypeOf(e).Underlying().(*types.Basic)
	return ok && basic.Info()&kind != 0
}
