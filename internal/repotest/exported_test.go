package repotest

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// publicAPI is what the public packages export, as facts of one line each: a folder, a kind, a name, and what
// a program can observe of it.
//
//	. const MaxFires untyped int = 512
//	. comparable Retry
//	store method (*State).Job(string) *store.Definition
//
// An alias has the fields and methods of its type. Facts do not show where a type is declared.
type publicAPI struct {
	facts []string

	module string
	names  map[*types.TypeName]string // how facts write the types of internal packages
	now    map[string]string          // how facts write the type of each exported alias
}

// loadAPI reads the public packages of the module in a folder from the compiler's export data.
func loadAPI(t *testing.T, root string) *publicAPI {
	t.Helper()
	var patterns []string
	for _, folder := range publicFolders(t, root) {
		patterns = append(patterns, "./"+folder)
	}
	from, modulePath, paths := compile(t, token.NewFileSet(), root, patterns...)
	var packages []*types.Package
	for _, path := range paths {
		p, err := from.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
	return newAPI(modulePath, packages)
}

// compile builds the packages that go list selects in a folder. It returns an importer for them, the module of the last
// package, and their import paths.
func compile(
	t *testing.T, fset *token.FileSet, root string, args ...string,
) (from types.Importer, modulePath string, paths []string) {
	t.Helper()
	const format = "{{with .Module}}{{.Path}}{{end}}\t{{.ImportPath}}\t{{.Export}}"
	var stderr bytes.Buffer
	list := exec.Command("go", append([]string{"list", "-export", "-f", format}, args...)...)
	list.Dir = root
	list.Stderr = &stderr
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &stderr)
	}
	exports := map[string]string{}
	for line := range strings.Lines(string(out)) {
		columns := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		modulePath = columns[0]
		paths = append(paths, columns[1])
		exports[columns[1]] = columns[2]
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	return importer.ForCompiler(fset, "gc", open), modulePath, paths
}

// publicFolders lists the packages that other modules may import, except the generated one. It walks the internal
// folders too, so that go test does not answer from its cache after a change there.
func publicFolders(t *testing.T, root string) (folders []string) {
	err := fs.WalkDir(os.DirFS(root), ".", func(p string, d fs.DirEntry, err error) error {
		switch folder := path.Dir(p); {
		case err != nil:
			return err
		case d.IsDir() &&
			(p == "out" || d.Name() == "testdata" || (p != "." && d.Name()[0] == '.') ||
				(folder == "cmd" && p != "cmd/client")):
			return fs.SkipDir
		case path.Ext(p) == ".go" && !strings.HasSuffix(p, "_test.go") &&
			!isInternal(folder) && folder != "proto/orrerypb":
			folders = append(folders, folder)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.Compact(slices.Sorted(slices.Values(folders)))
}

func isInternal(folder string) bool { return strings.Contains("/"+folder+"/", "/internal/") }

// plantedAPI returns the API of a module whose root has these declarations. It imports internal/in, which has inner.
func plantedAPI(t *testing.T, root, inner string) *publicAPI {
	t.Helper()
	check := func(importPath, text string, imports types.Importer) *types.Package {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "", text, 0)
		if err != nil {
			t.Fatal(err)
		}
		p, err := (&types.Config{Importer: imports, IgnoreFuncBodies: true}).Check(
			importPath, fset, []*ast.File{file}, nil,
		)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	in := check("m/internal/in", "package in; "+inner, nil)
	return newAPI("m", []*types.Package{check("m", `package orrery; import "m/internal/in"; `+root, onlyPackage{in})})
}

// onlyPackage imports the same package for every path.
type onlyPackage struct{ *types.Package }

func (p onlyPackage) Import(string) (*types.Package, error) { return p.Package, nil }

func newAPI(module string, packages []*types.Package) *publicAPI {
	a := &publicAPI{module: module, names: map[*types.TypeName]string{}, now: map[string]string{}}
	var exported []types.Object
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if token.IsExported(name) {
				exported = append(exported, p.Scope().Lookup(name))
			}
		}
	}
	for _, o := range exported {
		named, isNamed := types.Unalias(o.Type()).(*types.Named)
		if _, isType := o.(*types.TypeName); isType && isNamed && isInternal(a.folder(named.Obj().Pkg())) {
			a.names[named.Obj()] = cmp.Or(a.names[named.Obj()], a.qualified(o))
		}
	}
	for _, o := range exported {
		for _, fact := range a.describe(o) {
			a.facts = append(a.facts, a.folder(o.Pkg())+" "+fact)
		}
	}
	slices.Sort(a.facts)
	return a
}

// qualifiedName matches the name of a type in a fact.
var qualifiedName = regexp.MustCompile(`[\w./-]+\.[A-Z]\w*`)

// compare returns the released facts that no longer hold, and the facts that are new.
func (a *publicAPI) compare(released []string) (broken, added []string) {
	var current []string
	for _, fact := range released { // a type may have a new name, if the old one is an alias
		current = append(current, qualifiedName.ReplaceAllStringFunc(fact, func(name string) string {
			return cmp.Or(a.now[name], name)
		}))
	}
	return missingFrom(a.facts, current), missingFrom(current, a.facts)
}

// leaks returns the facts with a type that programs cannot name.
func (a *publicAPI) leaks() []string {
	return slices.DeleteFunc(slices.Clone(a.facts), func(fact string) bool {
		return !slices.ContainsFunc(qualifiedName.FindAllString(fact, -1), isInternal)
	})
}

// folder returns the folder of one of our packages, and the import path of any other.
func (a *publicAPI) folder(p *types.Package) string {
	switch {
	case p == nil:
		return ""
	case p.Path() == a.module:
		return "."
	}
	return strings.TrimPrefix(p.Path(), a.module+"/")
}

func (a *publicAPI) qualified(o types.Object) string {
	switch folder := a.folder(o.Pkg()); folder {
	case "":
		return o.Name()
	case ".":
		return o.Pkg().Name() + "." + o.Name()
	default:
		return folder + "." + o.Name()
	}
}

// describe returns the facts about an exported name, without its folder.
func (a *publicAPI) describe(o types.Object) []string {
	switch o := o.(type) {
	case *types.Const:
		return []string{fmt.Sprintf("const %s %s = %s", o.Name(), a.text(o.Type()), o.Val().ExactString())}
	case *types.Var:
		return []string{"var " + o.Name() + " " + a.text(o.Type())}
	case *types.Func:
		return []string{"func " + o.Name() + a.signature(o.Signature())}
	}
	name, t := o.Name(), types.Unalias(o.Type())
	a.now[a.qualified(o)] = a.text(t)
	facts := append(a.fields(name, t), a.methods(name, t)...)
	if types.Comparable(t) {
		facts = append(facts, "comparable "+name)
	}
	if _, isStruct := t.Underlying().(*types.Struct); isStruct {
		return append(facts, "type "+name+" struct")
	}
	return append(facts, "type "+name+" "+a.text(t.Underlying()))
}

// fields includes those that a private embedded struct promotes.
func (a *publicAPI) fields(owner string, t types.Type) (facts []string) {
	if p, isPointer := t.(*types.Pointer); isPointer {
		t = p.Elem()
	}
	s, isStruct := t.Underlying().(*types.Struct)
	if !isStruct {
		return nil
	}
	for f := range s.Fields() {
		if f.Exported() {
			facts = append(facts, "field "+owner+"."+f.Name()+" "+a.text(f.Type()))
		} else if f.Embedded() {
			facts = append(facts, a.fields(owner, f.Type())...)
		}
	}
	return facts
}

// methods includes the promoted ones.
func (a *publicAPI) methods(owner string, t types.Type) (facts []string) {
	ofValue := types.NewMethodSet(t)
	add := func(receiver string, m *types.Selection) {
		if m.Obj().Exported() {
			facts = append(facts, "method "+receiver+"."+m.Obj().Name()+a.signature(m.Type().(*types.Signature)))
		}
	}
	for m := range ofValue.Methods() {
		add(owner, m)
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if ofValue.Lookup(m.Obj().Pkg(), m.Obj().Name()) == nil {
			add("(*"+owner+")", m)
		}
	}
	return facts
}

// text formats a type without aliases and without the names of parameters.
func (a *publicAPI) text(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		name := cmp.Or(a.names[t.Obj()], a.qualified(t.Obj()))
		if t.TypeArgs().Len() > 0 {
			name += "[" + joinTexts(slices.Collect(t.TypeArgs().Types()), a.text) + "]"
		}
		return name
	case *types.Pointer:
		return "*" + a.text(t.Elem())
	case *types.Slice:
		return "[]" + a.text(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), a.text(t.Elem()))
	case *types.Map:
		return "map[" + a.text(t.Key()) + "]" + a.text(t.Elem())
	case *types.Signature:
		return "func" + a.signature(t)
	case *types.Interface: // with private methods too: each new one breaks the implementations of others
		return "interface{" + joinTexts(slices.Collect(t.Methods()), (*types.Func).Name) + "}"
	default:
		return types.TypeString(t, a.folder)
	}
}

func (a *publicAPI) signature(s *types.Signature) string {
	params := joinTexts(slices.Collect(s.Params().Variables()), func(v *types.Var) string {
		if s.Variadic() && v == s.Params().At(s.Params().Len()-1) {
			return "..." + strings.TrimPrefix(a.text(v.Type()), "[]")
		}
		return a.text(v.Type())
	})
	results := joinTexts(slices.Collect(s.Results().Variables()), func(v *types.Var) string { return a.text(v.Type()) })
	if s.Results().Len() > 1 {
		results = "(" + results + ")"
	}
	return strings.TrimSpace("(" + params + ") " + results)
}

func joinTexts[T any](all []T, text func(T) string) string {
	texts := make([]string, len(all))
	for i, v := range all {
		texts[i] = text(v)
	}
	return strings.Join(texts, ", ")
}
