package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// This file holds the walls between the levels of the store, apart from their order, which is in deps_test.go.

// A level exports only what another package uses. With -v, the test lists each exported name with its callers. Types
// are left out, because a caller need not name the type of a result.
func TestTheStoresLevelsExportOnlyWhatIsUsed(t *testing.T) {
	fset := token.NewFileSet()
	callers := map[string][]string{} // by qualified name
	for _, file := range slices.Concat(parseAll(t, fset, "store/*.go"), parseAll(t, fset, "store/internal/*/*.go")) {
		for node := range ast.Preorder(file) {
			if selector, ok := node.(*ast.SelectorExpr); ok {
				name := types.ExprString(selector)
				callers[name] = append(callers[name], file.Name.Name)
			}
		}
	}
	for _, level := range storeLevels {
		for _, name := range exportedValues(sourcesOfLevel(t, fset, level)) {
			users := slices.Compact(callers[level+"."+name])
			if len(users) == 0 {
				t.Errorf("no other package uses %s.%s: unexport it", level, name)
			} else if testing.Verbose() {
				t.Logf("%s.%s: %s", level, name, strings.Join(users, " "))
			}
		}
	}
}

const writesHeading = "// The package assigns these fields of ExecutionRecord, in stored records or in copies:\n"

var listOfWrites = regexp.MustCompile(`(?m)^(//\n` + writesHeading + `//\n(//\t.*\n)+)?package `)

// The comment of each level ends with the fields of an execution that the level assigns, so a search for a field in the
// files doc.go finds its writers, and a new writer shows in a review.
func TestTheStoresLevelsNameTheFieldsThatTheyWrite_golden(t *testing.T) {
	fset := token.NewFileSet()
	compiled, _, _ := compile(t, fset, ".", "-deps", "./store")
	config := types.Config{Importer: compiled}
	wire, err := config.Importer.Import(module + "/proto/orrerypb")
	if err != nil {
		t.Fatal(err)
	}
	record := wire.Scope().Lookup("ExecutionRecord").Type().Underlying().(*types.Struct)
	for _, level := range storeLevels {
		files := sourcesOfLevel(t, fset, level)
		info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
		if _, err := config.Check(level, fset, files, info); err != nil {
			t.Fatal(err)
		}
		path := "store/internal/" + level + "/doc.go"
		fields := assignedFields(files, info, record)
		got := readText(t, path)
		want := listOfWrites.ReplaceAllLiteralString(got, describeWrites(fields)+"package ")
		if got != want && *update {
			writeLines(t, path, []string{strings.TrimSuffix(want, "\n")})
		} else if got != want {
			t.Errorf("%s: the package assigns %v; if it should own these fields, run make golden", path, fields)
		}
	}
}

// describeWrites returns the end of a package comment that lists some fields, or "" if there are none.
func describeWrites(fields []string) string {
	if len(fields) == 0 {
		return ""
	}
	text := "//\n" + writesHeading + "//\n"
	for line := range slices.Chunk(fields, 9) {
		text += "//\t" + strings.Join(line, " ") + "\n"
	}
	return text
}

// assignedFields returns the sorted names of the fields of a struct that some files assign, increment or decrement.
func assignedFields(files []*ast.File, info *types.Info, record *types.Struct) []string {
	var targets []ast.Expr
	for _, file := range files {
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.AssignStmt:
				targets = append(targets, node.Lhs...)
			case *ast.IncDecStmt:
				targets = append(targets, node.X)
			}
		}
	}
	assigned := map[string]bool{}
	for field := range record.Fields() {
		for _, target := range targets {
			if selector, ok := target.(*ast.SelectorExpr); ok && info.Uses[selector.Sel] == field {
				assigned[field.Name()] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(assigned))
}

// exportedValues returns the exported functions, constants and variables of some files.
func exportedValues(files []*ast.File) (names []string) {
	for _, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.FuncDecl:
				if node.Recv == nil {
					names = append(names, node.Name.Name)
				}
				return false
			case *ast.ValueSpec:
				for _, name := range node.Names {
					names = append(names, name.Name)
				}
				return false
			}
			return true
		})
	}
	return slices.DeleteFunc(names, func(name string) bool { return !token.IsExported(name) })
}

// sourcesOfLevel parses a package of store/internal, without its tests.
func sourcesOfLevel(t *testing.T, fset *token.FileSet, level string) []*ast.File {
	return slices.DeleteFunc(parseAll(t, fset, "store/internal/"+level+"/*.go"), func(file *ast.File) bool {
		return strings.HasSuffix(fset.File(file.Pos()).Name(), "_test.go")
	})
}

func parseAll(t *testing.T, fset *token.FileSet, pattern string) (files []*ast.File) {
	t.Helper()
	paths, _ := filepath.Glob(pattern)
	if len(paths) == 0 {
		t.Fatalf("no file matches %s", pattern)
	}
	for _, path := range paths {
		file, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}
