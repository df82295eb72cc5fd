package main

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
)

// A mutant is one small, deliberate mistake.
type mutant struct {
	id   int
	file string // relative to the module's root
	line int
	what string // "dropped: f.Sync()"
	nth  int    // 1-based index among the file's mutants with the same description

	edits []edit
}

// edit is text to insert into a file. Everything else stays on its line.
type edit struct {
	at     int
	closes bool // ends the text of another edit
	width  int  // length of the source between the two
	rank   int  // number of the mutant in the file; of two around the same source, the first is the outer one
	text   string
}

// finder finds places in a file where a mistake would still compile.
type finder struct {
	fset  *token.FileSet
	info  *types.Info
	name  string
	text  []byte
	found []*mutant
	seen  map[string]int
	whole map[*ast.CallExpr]bool // calls that are complete statements
}

// find returns the mutants of a file, in order, without ids.
func find(fset *token.FileSet, info *types.Info, file *ast.File, name string, text []byte) []*mutant {
	f := &finder{fset: fset, info: info, name: name, text: text, seen: map[string]int{}, whole: map[*ast.CallExpr]bool{}}
	ast.Inspect(file, f.visit)
	return f.found
}

func (f *finder) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.GenDecl:
		return n.Tok == token.VAR
	case *ast.BlockStmt:
		f.statements(n.List)
	case *ast.CaseClause:
		f.statements(n.Body)
	case *ast.CommClause:
		f.statements(n.Body)
	case *ast.IfStmt:
		f.condition(n)
	case *ast.BinaryExpr:
		f.binary(n)
	case *ast.CallExpr:
		f.call(n)
	case *ast.KeyValueExpr:
		f.field(n)
	}
	return true
}

// add adds a mutant that inserts text before and after a node. %d in the text stands for its id.
func (f *finder) add(n ast.Node, what, before, after string) {
	start, end := f.offset(n.Pos()), f.offset(n.End())
	if first, _, more := strings.Cut(what, "\n"); more {
		what = first + " …"
	}
	f.seen[what]++
	f.found = append(f.found, &mutant{
		file: f.name,
		line: f.fset.Position(n.Pos()).Line,
		what: what,
		nth:  f.seen[what],
		edits: []edit{
			{at: start, width: end - start, rank: len(f.found), text: before},
			{at: end, width: end - start, rank: len(f.found), text: after, closes: true},
		},
	})
}

// statements adds mutants that omit a statement.
func (f *finder) statements(list []ast.Stmt) {
	for _, s := range list {
		switch s := s.(type) {
		case *ast.ExprStmt:
			call, ok := ast.Unparen(s.X).(*ast.CallExpr)
			if !ok {
				continue
			}
			if f.whole[call] = true; f.harmless(call) {
				continue
			}
		case *ast.DeferStmt:
			if f.whole[s.Call] = true; f.harmless(s.Call) {
				continue
			}
		case *ast.AssignStmt:
			if s.Tok == token.DEFINE || !slices.ContainsFunc(s.Lhs, func(e ast.Expr) bool { return f.source(e) != "_" }) {
				continue
			}
		case *ast.IncDecStmt, *ast.SendStmt:
		default:
			continue
		}
		f.add(s, "dropped: "+f.source(s), "if !mutantOn(%d) { ", " }")
	}
}

// harmless reports whether omitting a call has no effect, or an effect that every test would notice.
func (f *finder) harmless(call *ast.CallExpr) bool {
	if ident, ok := call.Fun.(*ast.Ident); ok && (ident.Name == "panic" || f.onlyUse(ident)) {
		return true
	}
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	switch callee := f.info.Uses[selector.Sel]; {
	case callee == nil || callee.Pkg() == nil:
		return false
	case callee.Pkg().Path() == "sync": // without locks, the race detector complains or everything hangs
		return strings.HasSuffix(callee.Name(), "ock")
	default:
		return callee.Pkg().Path() == "log/slog"
	}
}

// onlyUse reports whether this is a variable's only use, without which it would not compile, as with a context's
// cancel function.
func (f *finder) onlyUse(ident *ast.Ident) bool {
	v, ok := f.info.Uses[ident].(*types.Var)
	if !ok || v.Parent() == v.Pkg().Scope() {
		return false
	}
	uses := 0
	for _, of := range f.info.Uses {
		if of == v {
			uses++
		}
	}
	return uses == 1
}

// condition adds mutants that ignore a condition, or omit the exit at the end of a longer body.
func (f *finder) condition(n *ast.IfStmt) {
	if cond, ok := ast.Unparen(n.Cond).(*ast.BinaryExpr); !ok || cond.Op != token.LAND && cond.Op != token.LOR {
		f.add(n.Cond, "never true: "+f.source(n.Cond), "(", ") && !mutantOn(%d)")
	}
	if last := len(n.Body.List) - 1; last > 0 && n.Else == nil {
		switch exit := n.Body.List[last].(type) {
		case *ast.ReturnStmt, *ast.BranchStmt:
			f.add(exit, "fell through: "+f.source(exit), "if !mutantOn(%d) { ", " }")
		}
	}
}

func (f *finder) binary(n *ast.BinaryExpr) {
	if value, ok := f.info.Types[n]; !ok || value.Value != nil {
		return // a constant
	}
	switch n.Op {
	case token.LAND:
		for _, side := range []ast.Expr{n.X, n.Y} {
			if inner, ok := side.(*ast.BinaryExpr); !ok || inner.Op != n.Op {
				f.add(side, "forced true: "+f.source(side)+" in "+f.source(n), "(", " || mutantOn(%d))")
			}
		}
	case token.LOR:
		for _, side := range []ast.Expr{n.X, n.Y} {
			if inner, ok := side.(*ast.BinaryExpr); !ok || inner.Op != n.Op {
				f.add(side, "forced false: "+f.source(side)+" in "+f.source(n), "((", ") && !mutantOn(%d))")
			}
		}
	case token.LSS, token.GTR, token.LEQ, token.GEQ:
		if f.hasSideEffects(n.X) || f.hasSideEffects(n.Y) {
			return
		}
		equal := "(" + f.source(n.X) + ") == (" + f.source(n.Y) + ")"
		if strings.Contains(equal, "\n") {
			return
		}
		if equal = strings.ReplaceAll(equal, "%", "%%"); n.Op == token.LSS || n.Op == token.GTR {
			f.add(n, "boundary: "+f.source(n), "(", " || "+equal+" && mutantOn(%d))")
		} else {
			f.add(n, "boundary: "+f.source(n), "(", " && !("+equal+" && mutantOn(%d)))")
		}
	}
}

// hasSideEffects reports whether evaluating an expression twice may differ from evaluating it once.
func (f *finder) hasSideEffects(e ast.Expr) bool {
	found := false
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			fun := f.info.Types[n.Fun]
			found = found || !fun.IsType() && !fun.IsBuiltin()
		case *ast.UnaryExpr:
			found = found || n.Op == token.ARROW
		case *ast.FuncLit:
			found = true
		}
		return !found
	})
	return found
}

// call adds mutants that omit a call if it only returns an error.
func (f *finder) call(n *ast.CallExpr) {
	value, ok := f.info.Types[n]
	if !ok || f.whole[n] || value.Type == nil || value.Type.String() != "error" || f.info.Types[n.Fun].IsType() {
		return
	}
	name, ok := n.Fun.(*ast.SelectorExpr)
	if ident, plain := n.Fun.(*ast.Ident); plain {
		name, ok = &ast.SelectorExpr{Sel: ident}, true
	}
	if !ok {
		return
	}
	callee, ok := f.info.Uses[name.Sel].(*types.Func)
	if !ok || callee.Pkg() == nil {
		return
	}
	switch path := callee.Pkg().Path(); {
	case path == "errors", path == "fmt", callee.Name() == "Err":
		return // they only create errors
	}
	f.add(n, "not called: "+f.source(n), "mutantSkips(%d, func() error { return ", " })")
}

// field adds mutants that omit a field of a struct literal.
func (f *finder) field(n *ast.KeyValueExpr) {
	key, ok := n.Key.(*ast.Ident)
	if !ok {
		return
	}
	if v, ok := f.info.Uses[key].(*types.Var); !ok || !v.IsField() {
		return
	}
	value := f.info.Types[n.Value]
	if value.Type == nil || value.Value != nil || value.IsNil() {
		if ident, ok := n.Value.(*ast.Ident); ok && ident.Name == "true" {
			f.add(n.Value, "left out: "+f.source(n), "!mutantOn(%d) && ", "")
		}
		return
	}
	switch value.Type.Underlying().(type) {
	case *types.Signature, *types.Tuple:
		return
	}
	switch n.Value.(type) {
	case *ast.CompositeLit, *ast.UnaryExpr, *ast.FuncLit:
		return // too large to be forgotten by accident
	}
	f.add(n.Value, "left out: "+f.source(n), "mutantZero(%d, ", ")")
}

func (f *finder) offset(p token.Pos) int { return f.fset.Position(p).Offset }

func (f *finder) source(n ast.Node) string {
	return string(f.text[f.offset(n.Pos()):f.offset(n.End())])
}

// plant returns the text of a file with all mutants inserted.
func plant(text []byte, mutants []*mutant) []byte {
	var edits []edit
	for _, m := range mutants {
		for _, e := range m.edits {
			if strings.Contains(e.text, "%d") {
				e.text = fmt.Sprintf(e.text, m.id)
			}
			edits = append(edits, e)
		}
	}
	slices.SortFunc(edits, func(a, b edit) int {
		switch {
		case a.at != b.at:
			return a.at - b.at
		case a.closes && b.closes: // the inner one ends first
			return cmp.Or(a.width-b.width, b.rank-a.rank)
		case a.closes:
			return -1
		case b.closes:
			return 1
		}
		return cmp.Or(b.width-a.width, a.rank-b.rank) // the outer one starts first
	})
	var out []byte
	at := 0
	for _, e := range edits {
		out = append(append(out, text[at:e.at]...), e.text...)
		at = e.at
	}
	return append(out, text[at:]...)
}

// equivalent lists mutants that do not change behavior, in the format of String, with the reason above each.
//
//go:embed equivalent.txt
var equivalent string

// String describes the mutant without its line number, which changes too easily.
func (m *mutant) String() string { return m.file + ": " + m.what }

// choose selects and numbers the mutants to try. The order depends only on the seed and the
// mutants' descriptions, so changes elsewhere do not affect it.
func (t *trial) choose(ctx context.Context) error {
	if t.since != "" {
		changed, err := changedLines(ctx, t.since)
		if err != nil {
			return err
		}
		t.mutants = slices.DeleteFunc(t.mutants, func(m *mutant) bool { return !changed[sourceLine{m.file, m.line}] })
	}
	t.mutants = slices.DeleteFunc(t.mutants, func(m *mutant) bool {
		return !strings.Contains(m.String(), t.only) || strings.Contains(equivalent, "\n"+m.String()+"\n")
	})
	draw := map[*mutant]uint64{}
	for _, m := range t.mutants {
		h := fnv.New64a()
		fmt.Fprint(h, t.seed, m, m.nth)
		draw[m] = h.Sum64()
	}
	slices.SortFunc(t.mutants, func(a, b *mutant) int { return cmp.Compare(draw[a], draw[b]) })
	if t.most > 0 && len(t.mutants) > t.most {
		t.mutants = t.mutants[:t.most]
	}
	for i, m := range t.mutants {
		m.id = i + 1
	}
	return nil
}

// sourceLine is a line of a file.
type sourceLine struct {
	file string
	line int
}

// changedLines returns the lines that differ from those of a commit.
func changedLines(ctx context.Context, since string) (map[sourceLine]bool, error) {
	out, err := command(ctx, "git", "diff", "--unified=0", "--no-prefix", "--no-color", "--no-ext-diff", since, "--", "*.go")
	if err != nil {
		return nil, err
	}
	changed := map[sourceLine]bool{}
	file := ""
	for line := range strings.Lines(string(out)) {
		if name, ok := strings.CutPrefix(line, "+++ "); ok {
			file = strings.TrimSpace(name)
		}
		if !strings.HasPrefix(line, "@@ ") {
			continue
		}
		_, after, _ := strings.Cut(line, "+") // @@ -12,3 +14,2 @@
		first, count, several := strings.Cut(strings.Fields(after)[0], ",")
		from, _ := strconv.Atoi(first)
		n := 1
		if several {
			n, _ = strconv.Atoi(count)
		}
		for i := range n {
			changed[sourceLine{file, from + i}] = true
		}
	}
	return changed, nil
}
