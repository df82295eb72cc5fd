package recording

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"
)

// TestAllMessagesAreKnown: an actor that is given a message which actors.Kinds lacks does not replay.
func TestAllMessagesAreKnown(t *testing.T) {
	known := map[string]bool{}
	for _, kind := range kinds().types {
		known[kind.String()] = true
	}
	files, err := filepath.Glob("../../../actors/*.go")
	if err != nil {
		t.Fatal(err)
	}
	handled := 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") || strings.HasSuffix(file, "props.go") {
			continue // the messages of the actor library
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			f, ok := n.(*ast.FuncDecl)
			if !ok || f.Name.Name != "Receive" {
				return true
			}
			ast.Inspect(f, func(n ast.Node) bool {
				c, ok := n.(*ast.CaseClause)
				if !ok {
					return true
				}
				for _, expr := range c.List {
					name := typeIn("actors", expr)
					if handled++; !known[name] {
						t.Errorf("%s is handled in %s.Receive and is not in actors.Kinds", name, f.Recv.List[0].Names[0])
					}
				}
				return true
			})
			return false
		})
	}
	if handled < 50 {
		t.Errorf("only %d messages are handled: this sees nothing", handled)
	}
}

// typeIn returns a type as Go prints it, which a package refers to by an expression.
func typeIn(in string, expr ast.Expr) string {
	switch e := expr.(type) {
	case *ast.StarExpr:
		return "*" + typeIn(in, e.X)
	case *ast.SelectorExpr:
		return typeIn("", e.X) + "." + e.Sel.Name
	case *ast.Ident:
		if in != "" {
			return in + "." + e.Name
		}
		return e.Name
	}
	return "?"
}
