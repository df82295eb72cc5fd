package orrery_test

import (
	"bytes"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The files in testdata/released list what programs may rely on: the exported names, commands,
// flags, configuration keys, routes and scenarios of the releases. Every later release must keep
// them. The other lists are read by the tests of their packages.

// released returns the lines of one of these files.
func released(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "released", name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// Every released name keeps its type or signature, and no released interface gains a method.
func TestReleasedNamesAreExported(t *testing.T) {
	now := exported(t, ".")
	interfaces, methods := map[string]bool{}, map[string]bool{}
	for _, line := range released(t, "api.txt") {
		if !now[line] {
			t.Errorf("gone or changed: %s", line)
		}
		words := strings.Fields(line)
		switch {
		case words[1] == "type" && words[len(words)-1] == "interface":
			interfaces[words[0]+" "+words[2]] = true
		case words[1] == "method":
			methods[line] = true
		}
	}
	for line := range now {
		words := strings.Fields(line)
		if words[1] != "method" || methods[line] {
			continue
		}
		if name, _, _ := strings.Cut(words[2], "."); interfaces[words[0]+" "+name] {
			t.Errorf("new method in a released interface: %s", line)
		}
	}
}

func TestReleasedScenariosAreThere(t *testing.T) {
	for _, name := range released(t, "scenarios.txt") {
		if _, err := os.Stat(name); err != nil {
			t.Error(err)
		}
	}
}

// The file lists the names of the public client. -update adds new ones, but removes none.
func TestTheClientOnlyGainsNames(t *testing.T) {
	const file = "cmd/client/testdata/surface.txt"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	now := exported(t, "cmd/client")
	added := maps.Clone(now)
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); !now[line] {
			t.Errorf("gone or changed: %s", line)
		}
		delete(added, line)
	}
	if update := flag.Lookup("update").Value.String() == "true"; update && !t.Failed() { // the flag is declared in package orrery
		err = os.WriteFile(file, []byte(strings.Join(slices.Sorted(maps.Keys(now)), "\n")+"\n"), 0o644)
	} else if len(added) > 0 {
		err = fmt.Errorf("new names, which make golden adds to %s: %q", file, slices.Sorted(maps.Keys(added)))
	}
	if err != nil {
		t.Error(err)
	}
}

// exported lists what the packages below root export, in the form of testdata/released/api.txt. It does not descend
// into cmd.
func exported(t *testing.T, root string) map[string]bool {
	t.Helper()
	all, fset := map[string]bool{}, token.NewFileSet()
	err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		p = filepath.ToSlash(p)
		switch {
		case err != nil:
			return err
		case d.IsDir() && (p == "cmd" || p == "out" || p == "proto/orrerypb" || d.Name() == "testdata" || p != "." && d.Name()[0] == '.'):
			return fs.SkipDir
		case d.IsDir(), !strings.HasSuffix(p, ".go"), strings.HasSuffix(p, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(fset, p, nil, 0)
		if err != nil {
			return err
		}
		names := exports{pkg: path.Dir(p), fset: fset, all: all}
		for _, d := range file.Decls {
			names.add(d)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// exports collects the exported names of a package.
type exports struct {
	pkg  string
	fset *token.FileSet
	all  map[string]bool
}

func (e exports) say(parts ...string) { e.all[e.pkg+" "+strings.Join(parts, " ")] = true }

// text formats a syntax node as one line.
func (e exports) text(node any) string {
	var b bytes.Buffer
	if err := printer.Fprint(&b, e.fset, node); err != nil {
		panic(err)
	}
	return strings.Join(strings.Fields(b.String()), " ")
}

func (e exports) add(d ast.Decl) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		e.function(d)
	case *ast.GenDecl:
		for _, s := range d.Specs {
			switch s := s.(type) {
			case *ast.ValueSpec:
				for _, n := range s.Names {
					if n.IsExported() {
						e.say(d.Tok.String(), n.Name)
					}
				}
			case *ast.TypeSpec:
				if s.Name.IsExported() {
					e.named(s)
				}
			}
		}
	}
}

func (e exports) function(d *ast.FuncDecl) {
	name := d.Name.Name
	if d.Recv != nil {
		receiver := e.text(d.Recv.List[0].Type)
		if base, _, _ := strings.Cut(strings.TrimLeft(receiver, "*"), "["); !ast.IsExported(base) {
			return
		}
		name = "(" + receiver + ")." + name
	}
	if d.Name.IsExported() {
		e.say("func", name+e.signature(d.Type))
	}
}

func (e exports) named(s *ast.TypeSpec) {
	switch t := s.Type.(type) {
	case *ast.StructType:
		e.say("type", s.Name.Name, "struct")
		for _, f := range t.Fields.List {
			for _, n := range f.Names {
				if n.IsExported() {
					e.say("field", s.Name.Name+"."+n.Name, e.text(f.Type))
				}
			}
		}
	case *ast.InterfaceType:
		e.say("type", s.Name.Name, "interface")
		for _, f := range t.Methods.List {
			if len(f.Names) == 0 {
				e.say("method", s.Name.Name+"."+e.text(f.Type))
				continue
			}
			e.say("method", s.Name.Name+"."+f.Names[0].Name+e.signature(f.Type.(*ast.FuncType)))
		}
	default:
		e.say("type", s.Name.Name, e.text(s.Type))
	}
}

// signature formats a function type without parameter names.
func (e exports) signature(f *ast.FuncType) string {
	return "(" + e.types(f.Params) + ") (" + e.types(f.Results) + ")"
}

func (e exports) types(fields *ast.FieldList) string {
	var all []string
	if fields != nil {
		for _, f := range fields.List {
			for range max(1, len(f.Names)) {
				all = append(all, e.text(f.Type))
			}
		}
	}
	return strings.Join(all, ", ")
}
