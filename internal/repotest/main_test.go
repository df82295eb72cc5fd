// Package repotest tests the repository as a whole: only cmd touches the world, imports follow the order of the layers,
// and the links of the pages resolve. It has no code but its tests.
//
// That the manual's commands, keys and routes exist is tested beside the programs, which only cmd may import: see
// cmd/internal/lab/documented.
package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"log"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/orrery-scheduler/orrery"

// TestMain runs the tests in the root of the module, so that paths read as they do in the docs.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// TestAnEditEndsTheCachedPass lists every folder by its absolute path. go test repeats a cached pass until a file that the
// tests have read changes, but it does not see the Chdir of TestMain, and so watches the wrong relative paths.
func TestAnEditEndsTheCachedPass(t *testing.T) {
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	err = filepath.WalkDir(root, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "out") {
			return fs.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// files returns the paths of the repository's files that end in a suffix, except those in testdata and the converter's
// _source, which is part of another tree.
func files(t *testing.T, suffix string) (found []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS("."), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (name == ".git" || name == "out" || entry.Name() == "testdata" || entry.Name() == "_source"):
			return fs.SkipDir
		case strings.HasSuffix(name, suffix):
			found = append(found, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(found) < 50 {
		t.Fatalf("only %d files end in %s: this test no longer sees the repository", len(found), suffix)
	}
	return found
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// source is a parsed Go file.
type source struct {
	*ast.File
	path string // below the root
	fset *token.FileSet
}

func parse(t *testing.T, path, text string, mode parser.Mode) source {
	t.Helper()
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, text, mode|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return source{file, path, fset}
}

// isTest reports whether a Go file has tests, to which the rules for the product's code do not apply.
func isTest(name string) bool { return strings.HasSuffix(name, "_test.go") }

func importPath(spec *ast.ImportSpec) string {
	name, _ := strconv.Unquote(spec.Path.Value)
	return name
}

// within reports whether a path is the root, or lies below it.
func within(name, root string) bool { return name == root || strings.HasPrefix(name, root+"/") }

func (s source) folder() string { return path.Dir(s.path) }
