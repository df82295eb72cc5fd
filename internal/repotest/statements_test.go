package repotest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// One step, one statement. These rules hold for all Go code that is not generated, tests included:
//
//   - The statement in the head of an if or a switch sets only variables, and the condition tests one of them.
//   - An && that is an operand of || stands in parentheses.
//   - An assignment has at most two values on its right.

// What a breach of each rule is reported as.
const (
	hiddenStatement = "move this statement before the if or switch: it does more than set a variable to be tested"
	bareAnd         = "put this && in parentheses: it is an operand of ||"
	manyAssignments = "write one statement for each of these assignments"
)

// foldedStatements says, one line each, where a file breaks the rules. A generated file breaks none.
func foldedStatements(t *testing.T, s source) (found []string) {
	t.Helper()
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, s.path, s.text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	if ast.IsGenerated(file) {
		return nil
	}
	report := func(at ast.Node, problem string) {
		found = append(found, fmt.Sprintf("%s:%d: %s", s.path, fset.Position(at.Pos()).Line, problem))
	}
	for node := range ast.Preorder(file) {
		if first, conditions := headOf(node); first != nil && !setsWhatIsTested(first, conditions) {
			report(first, hiddenStatement)
		}
		switch node := node.(type) {
		case *ast.BinaryExpr:
			for _, operand := range []ast.Expr{node.X, node.Y} {
				if inner, ok := operand.(*ast.BinaryExpr); ok && node.Op == token.LOR && inner.Op == token.LAND {
					report(inner, bareAnd)
				}
			}
		case *ast.AssignStmt:
			if len(node.Rhs) > 2 {
				report(node, manyAssignments)
			}
		}
	}
	return found
}

// headOf returns the statement in the head of an if or a switch, and the conditions that choose the branch.
// The statement is nil if there is none, and for any other node.
func headOf(node ast.Node) (first ast.Stmt, conditions []ast.Node) {
	switch node := node.(type) {
	case *ast.IfStmt:
		return node.Init, []ast.Node{node.Cond}
	case *ast.TypeSwitchStmt:
		return node.Init, []ast.Node{node.Assign}
	case *ast.SwitchStmt:
		if node.Tag != nil {
			conditions = append(conditions, node.Tag)
		}
		for _, clause := range node.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				conditions = append(conditions, value)
			}
		}
		return node.Init, conditions
	}
	return nil, nil
}

// setsWhatIsTested reports whether a statement assigns only to variables, and the conditions use one of them.
func setsWhatIsTested(statement ast.Stmt, conditions []ast.Node) bool {
	assignment, ok := statement.(*ast.AssignStmt)
	if !ok {
		return false
	}
	tested := false
	for _, target := range assignment.Lhs {
		variable, ok := target.(*ast.Ident)
		if !ok {
			return false
		}
		usesIt := func(condition ast.Node) bool { return usesVariable(condition, variable.Name) }
		if variable.Name != "_" && slices.ContainsFunc(conditions, usesIt) {
			tested = true
		}
	}
	return tested
}

// usesVariable reports whether a name occurs in a node, other than after a dot.
func usesVariable(node ast.Node, name string) bool {
	selected := map[*ast.Ident]bool{}
	for n := range ast.Preorder(node) {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			selected[n.Sel] = true
		case *ast.Ident:
			if n.Name == name && !selected[n] {
				return true
			}
		}
	}
	return false
}

func TestEachStepIsAStatement(t *testing.T) {
	files := 0
	err := fs.WalkDir(os.DirFS("."), ".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (p == "out" || p == ".git" || d.Name() == "testdata") {
			return fs.SkipDir
		}
		if path.Ext(p) != ".go" {
			return nil
		}
		text, err := os.ReadFile(p)
		if err != nil {
			return err
		}
		files++
		for _, line := range foldedStatements(t, source{p, string(text)}) {
			t.Error(line)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if files < 1000 {
		t.Errorf("only %d files were read: this test no longer sees the module", files)
	}
}

func TestPlantedFoldsAreFound(t *testing.T) {
	for code, want := range map[string][]string{
		`if done(); err != nil {}`:                  {hiddenStatement},
		`if n++; n > 3 {}`:                          {hiddenStatement},
		`if c <- 1; ok {}`:                          {hiddenStatement},
		`if x.n = f(); x.n > 0 {}`:                  {hiddenStatement},
		`if m[k] += 1; m[k] > 0 {}`:                 {hiddenStatement},
		`if *p, err = f(); err != nil {}`:           {hiddenStatement},
		`if n = 0; ok {}`:                           {hiddenStatement},
		`if n := f(); x.n > 0 {}`:                   {hiddenStatement},
		`if _ = f(); g(func(_ int) {}) {}`:          {hiddenStatement},
		`if ok {} else if done(); late {}`:          {hiddenStatement},
		`switch done(); n {}`:                       {hiddenStatement},
		`switch n := f(); { case ok: g(n) }`:        {hiddenStatement},
		`switch n := f(); v.(type) {}`:              {hiddenStatement},
		`_ = a && b || c`:                           {bareAnd},
		`_ = a || b && c || d && e`:                 {bareAnd, bareAnd},
		`f(func() bool { return !(a || b && c) })`:  {bareAnd},
		`a, b, c := 1, 2, 3`:                        {manyAssignments},
		`if x.a, x.b, x.c = 1, 2, 3; x.ready() {}`:  {hiddenStatement, manyAssignments},
		`if err := f(); err != nil {}`:              nil,
		`if v, ok := m[k]; ok {}`:                   nil,
		`if x, err = f(); err != nil {}`:            nil,
		`if x := f(); x.n > 0 {}`:                   nil,
		`switch n := f(); n {}`:                     nil,
		`switch n := f(); { case ok: case n > 0: }`: nil,
		`switch v := f(); v.(type) {}`:              nil,
		`_ = (a && b) || (c && (d || e))`:           nil,
		`a, b = b, a`:                               nil,
		`before, after, found := cut(s)`:            nil,
	} {
		var got []string
		for _, line := range foldedStatements(t, source{"a.go", "package a; func _() {" + code + "}"}) {
			got = append(got, strings.TrimPrefix(line, "a.go:1: "))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: found %q, want %q", code, got, want)
		}
	}
}
