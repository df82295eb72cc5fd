// Command typecheck finds code that would not compile for another platform, such as a file that lacks its build tag.
//
//	typecheck [-test] [-tags LIST] [-modfile FILE] windows/amd64 ./cmd/orrery
//
// It takes seconds, where a cross-compilation takes minutes, because it generates no code and reads only the
// declarations of other modules. So it misses a dependency whose functions do not compile there.
package main

import (
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"strings"

	"golang.org/x/tools/go/packages"
)

func main() {
	tests := flag.Bool("test", false, "check the packages' tests too")
	tags := flag.String("tags", "", "build tags, as for go build")
	modfile := flag.String("modfile", "", "another go.mod, as for go build")
	flag.Parse()
	goos, goarch, ok := strings.Cut(flag.Arg(0), "/")
	if !ok || flag.NArg() < 2 {
		fmt.Fprintln(os.Stderr, "usage: typecheck [-test] [-tags LIST] [-modfile FILE] OS/ARCH PACKAGE...")
		os.Exit(2)
	}
	b := build{goos: goos, goarch: goarch, tests: *tests, flags: []string{"-tags=" + *tags, "-modfile=" + *modfile}}
	if err := b.check(flag.Args()[1:]); err != nil {
		fmt.Fprintf(os.Stderr, "%v\nThis does not compile for %s/%s. Does a file lack a //go:build line?\n", err, goos, goarch)
		os.Exit(1)
	}
}

// build selects the files of packages.
type build struct {
	goos, goarch string
	tests        bool
	flags        []string // of the go command
}

// check returns the errors of the first package that has any, among those that match the patterns or that they import.
func (b build) check(patterns []string) error {
	const need = packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps | packages.NeedModule
	roots, err := packages.Load(&packages.Config{
		Mode:       need,
		Env:        append(os.Environ(), "GOOS="+b.goos, "GOARCH="+b.goarch, "CGO_ENABLED=0"),
		BuildFlags: b.flags,
		Tests:      b.tests,
	}, patterns...)
	if err != nil {
		return err
	}
	if len(roots) == 0 {
		return fmt.Errorf("no package matches %q", patterns)
	}
	positions := token.NewFileSet()
	for p := range packages.Postorder(roots) {
		p.Types, err = checkPackage(p, positions, types.SizesFor("gc", b.goarch))
		if err != nil {
			return err
		}
	}
	return nil
}

// checkPackage returns the types of a package whose imports already have theirs.
func checkPackage(p *packages.Package, positions *token.FileSet, sizes types.Sizes) (*types.Package, error) {
	if len(p.Errors) > 0 {
		return nil, p.Errors[0]
	}
	if p.PkgPath == "unsafe" {
		return types.Unsafe, nil
	}
	var files []*ast.File
	for _, path := range p.GoFiles {
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	var found []error
	config := types.Config{
		Importer:         imports(p.Imports),
		Sizes:            sizes,
		IgnoreFuncBodies: p.Module == nil || !p.Module.Main,
		Error:            func(err error) { found = append(found, err) },
	}
	checked, _ := config.Check(p.PkgPath, positions, files, nil) // its error is the first of found
	return checked, errors.Join(found...)
}

// imports are the packages that one package imports, by their paths.
type imports map[string]*packages.Package

func (i imports) Import(path string) (*types.Package, error) {
	if i[path] == nil {
		return nil, errors.New("the go command has not found it")
	}
	return i[path].Types, nil
}
