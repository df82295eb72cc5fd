package repotest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

// A rename leaves comments behind, and the compiler does not notice. These are the cases that can be found exactly: a
// doc link to a name of this module that does not exist, and a doc comment that begins with another name.

var (
	docLink = regexp.MustCompile(`(?:^|[\s(])\[\*?(\w+(?:\.\w+)+|[A-Z]\w*)\]`)

	// identifier matches a word that cannot begin a sentence, unless it is a name.
	identifier = regexp.MustCompile(`^(?:[a-z]\w*|[A-Z]\w*[a-z][A-Z][a-z]\w*)$`)
)

// goFile is a parsed file of the module.
type goFile struct {
	*ast.File
	path string
}

// declarations knows the names that the packages of the module declare.
type declarations struct {
	names    map[string]bool     // folder.Name, and folder.Type.Member
	inherits map[string][]string // by folder.Type: the types that it embeds or is an alias of
	folders  map[string][]string // by the name of their package
}

// folderOf returns the folder of a package of the module that the file imports under a name.
func (f goFile) folderOf(name string) (folder string, ours, imported bool) {
	for _, spec := range f.Imports {
		importPath, _ := strconv.Unquote(spec.Path.Value)
		if (spec.Name != nil && spec.Name.Name == name) || (spec.Name == nil && path.Base(importPath) == name) {
			rest, ours := strings.CutPrefix(importPath, module)
			return path.Clean("./" + rest), ours, true
		}
	}
	return "", false, false
}

// typeName returns folder.Type for a type expression, or "" if it names no type of the module.
func (f goFile) typeName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return path.Dir(f.path) + "." + e.Name
	case *ast.StarExpr:
		return f.typeName(e.X)
	case *ast.IndexExpr:
		return f.typeName(e.X)
	case *ast.IndexListExpr:
		return f.typeName(e.X)
	case *ast.SelectorExpr:
		if folder, ours, _ := f.folderOf(fmt.Sprint(e.X)); ours {
			return folder + "." + e.Sel.Name
		}
	}
	return ""
}

func (d declarations) add(f goFile) {
	folder := path.Dir(f.path)
	d.folders[f.Name.Name] = append(d.folders[f.Name.Name], folder)
	for _, decl := range f.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			owner := folder
			if decl.Recv != nil {
				owner = f.typeName(decl.Recv.List[0].Type)
			}
			d.names[owner+"."+decl.Name.Name] = true
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				for _, name := range namesOf(spec) {
					d.names[folder+"."+name] = true
				}
				if t, ok := spec.(*ast.TypeSpec); ok {
					d.addMembers(f, folder+"."+t.Name.Name, t.Type)
				}
			}
		}
	}
}

func (d declarations) addMembers(f goFile, owner string, t ast.Expr) {
	var members []*ast.Field
	switch t := t.(type) {
	case *ast.StructType:
		members = t.Fields.List
	case *ast.InterfaceType:
		members = t.Methods.List
	default:
		d.inherits[owner] = append(d.inherits[owner], f.typeName(t))
	}
	for _, member := range members {
		if member.Names == nil {
			d.inherits[owner] = append(d.inherits[owner], f.typeName(member.Type))
		}
		for _, name := range member.Names {
			d.names[owner+"."+name.Name] = true
		}
	}
}

func namesOf(spec ast.Spec) (names []string) {
	switch spec := spec.(type) {
	case *ast.TypeSpec:
		return []string{spec.Name.Name}
	case *ast.ValueSpec:
		for _, name := range spec.Names {
			names = append(names, name.Name)
		}
	}
	return names
}

// has reports whether a folder declares Name or Type.Member.
func (d declarations) has(folder, name string) bool {
	owner, member, _ := strings.Cut(name, ".")
	return d.names[folder+"."+name] || (member != "" && d.inheritsMember(folder+"."+owner, member))
}

func (d declarations) inheritsMember(owner, member string) bool {
	return slices.ContainsFunc(d.inherits[owner], func(from string) bool {
		return d.names[from+"."+member] || d.inheritsMember(from, member)
	})
}

// resolves reports whether a doc link in a file has a target. Links into other modules are believed.
func (d declarations) resolves(f goFile, link string) bool {
	first, rest, _ := strings.Cut(link, ".")
	folder, ours, imported := f.folderOf(first)
	switch {
	case d.has(path.Dir(f.path), link):
		return true
	case rest == "":
		return false
	case imported:
		return !ours || d.has(folder, rest)
	case d.folders[first] != nil:
		return slices.ContainsFunc(d.folders[first], func(folder string) bool { return d.has(folder, rest) })
	}
	return !token.IsExported(first) && token.IsExported(rest) // a package that the file does not import
}

// misnamed returns the first word of a doc comment if that is the name of something else.
func misnamed(decl ast.Decl) (doc *ast.CommentGroup, word string) {
	var names []string
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		if strings.HasPrefix(decl.Name.Name, "Test") { // its comment may begin with what it tests
			return nil, ""
		}
		doc, names = decl.Doc, []string{decl.Name.Name}
	case *ast.GenDecl:
		doc = decl.Doc
		for _, spec := range decl.Specs {
			names = append(names, namesOf(spec)...)
		}
	}
	word, _, _ = strings.Cut(doc.Text(), " ")
	if !identifier.MatchString(word) || slices.Contains(names, word) {
		return nil, ""
	}
	return doc, word
}

// staleComments returns the comments of a module that name something wrongly.
func staleComments(t *testing.T, root fs.FS) (stale []string) {
	t.Helper()
	fset := token.NewFileSet()
	d := declarations{names: map[string]bool{}, inherits: map[string][]string{}, folders: map[string][]string{}}
	var files []goFile
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == "testdata" || name == "out" || (name != "." && entry.Name()[0] == '.')):
			return fs.SkipDir
		case path.Ext(name) != ".go":
			return nil
		}
		text, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		parsed, err := parser.ParseFile(fset, name, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		d.add(goFile{parsed, name})
		if !ast.IsGenerated(parsed) {
			files = append(files, goFile{parsed, name})
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		for _, group := range f.Comments {
			for _, link := range docLink.FindAllStringSubmatch(group.Text(), -1) {
				if !d.resolves(f, link[1]) {
					stale = append(stale, fmt.Sprintf("%s:%d: %s does not exist",
						f.path, fset.Position(group.Pos()).Line, link[1]))
				}
			}
		}
		for _, decl := range f.Decls {
			if doc, word := misnamed(decl); doc != nil {
				stale = append(stale, fmt.Sprintf("%s:%d: the comment begins with another name, %s",
					f.path, fset.Position(doc.Pos()).Line, word))
			}
		}
	}
	return stale
}

func TestCommentsNameWhatExists(t *testing.T) {
	for _, problem := range staleComments(t, os.DirFS(".")) {
		t.Error(problem)
	}
}

func TestPlantedStaleCommentsAreFound(t *testing.T) {
	got := staleComments(t, fstest.MapFS{
		"a.go": {Data: []byte(`package orrery

import "` + module + `/internal/job"

// Job has [Job.Name], [Job.Validate], [job.Job.Name] and [io.Reader].
type Job = job.Job

// submitIn uses [Job.Title], [job.Task], [Gone] and [shape.flags].
func submit() {}
`)},
		"internal/job/job.go": {Data: []byte(`package job

type Job struct{ base }

type base struct{ Name string }

// Validate is found through [orrery.Job.Validate], but not through [orrery.Task].
func (*Job) Validate() {}
`)},
	})
	want := []string{
		"a.go:8: Job.Title does not exist",
		"a.go:8: job.Task does not exist",
		"a.go:8: Gone does not exist",
		"a.go:8: shape.flags does not exist",
		"a.go:8: the comment begins with another name, submitIn",
		"internal/job/job.go:7: orrery.Task does not exist",
	}
	if !slices.Equal(got, want) {
		t.Errorf("found\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
