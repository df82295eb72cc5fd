package longtest

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../../.."

// onlyDraws is the file behind `make pictures`. It checks nothing.
const onlyDraws = "cmd/internal/web/pictures_test.go"

// TestEveryTestRunsInCI compares the tests of all modules with the go test commands of the make targets that .ci/run
// calls.
func TestEveryTestRunsInCI(t *testing.T) {
	commands := testCommands(t)
	ci := build.Default
	ci.GOOS = "linux"
	ci.GOARCH = "amd64"
	ci.CgoEnabled = false
	ci.BuildTags = nil
	ci.ToolTags = nil
	isTest := regexp.MustCompile(`^(Test|Fuzz|Example)`)
	tests := 0
	for name, file := range goFiles(t) {
		if !strings.HasSuffix(name, "_test.go") || name == onlyDraws {
			continue
		}
		built, err := ci.MatchFile(filepath.Join(root, path.Dir(name)), path.Base(name))
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			f, ok := decl.(*ast.FuncDecl)
			if !ok || f.Recv != nil || !isTest.MatchString(f.Name.Name) || f.Name.Name == "TestMain" {
				continue
			}
			tests++
			if !built {
				t.Errorf("%s: %s does not run in CI: the build constraints exclude it", name, f.Name)
			} else if !slices.ContainsFunc(commands, func(c command) bool {
				return c.runs(path.Dir(name), f.Name.Name)
			}) {
				t.Errorf("%s: %s does not run in CI: no make target selects it", name, f.Name)
			}
		}
	}
	if tests < 1000 {
		t.Errorf("found only %d tests", tests)
	}
}

// maxJourneys bounds the tests with real clusters that every change waits for.
const maxJourneys = 40

// go test passes if -run matches nothing, so a journey that was renamed would silently leave CI.
func TestJourneysExistAndAreFew(t *testing.T) {
	journeys := regexp.MustCompile(`(?m)^[^#\n].*`).FindAllString(read(t, ".ci/journeys"), -1)
	if len(journeys) == 0 || len(journeys) > maxJourneys {
		t.Errorf("there are %d journeys, want 1 to %d: a new one replaces an old one", len(journeys), maxJourneys)
	}
	declared := map[string]bool{}
	for name, file := range goFiles(t) {
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && strings.HasSuffix(f.Name.Name, "_long") {
				declared[path.Dir(name)+" "+f.Name.Name] = true
			}
		}
	}
	for _, journey := range journeys {
		if !declared[strings.Join(strings.Fields(journey), " ")] {
			t.Errorf("%q is not a package and one of its long tests", journey)
		}
	}
}

// command is a call of go test.
type command struct {
	module, run, skip string
	words             []string
}

// testCommands asks make what the targets in .ci/run would execute.
func testCommands(t *testing.T) (commands []command) {
	needCheckout(t)
	args := []string{"-n", "-C", root}
	for _, m := range regexp.MustCompile(
		`(?m)(?:^\t|then )make((?: [a-z-]+)+)`,
	).FindAllStringSubmatch(read(t, ".ci/run"), -1) {
		args = append(args, strings.Fields(m[1])...)
	}
	cmd := exec.Command("make", args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME")} // without RUN, FORMER and MAKEFLAGS
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, line := range regexp.MustCompile(`&&|\n`).Split(
		strings.NewReplacer("'", "", "\\\n", "").Replace(string(out)), -1,
	) {
		words := strings.Fields(line)
		value := func(flag string) string {
			if i := slices.Index(words, flag); i >= 0 {
				return words[i+1]
			}
			return ""
		}
		if value("go") == "test" && !slices.Contains(words, "-short") {
			commands = append(commands, command{path.Clean(value("-C")), value("-run"), value("-skip"), words})
		}
	}
	return commands
}

var needsLong = regexp.MustCompile(`_(long|alone|soak|kubernetes)$`)

// runs reports whether the command selects a test of a folder, and sets the variable that the test's name asks for.
func (c command) runs(folder, test string) bool {
	has := func(prefix string) bool {
		return slices.ContainsFunc(c.words, func(word string) bool { return strings.HasPrefix(word, prefix) })
	}
	switch {
	case needsLong.MatchString(test) && !has("LONG=1"), strings.HasSuffix(test, "_upgrade") && !has("LIVE_FORMER="):
		return false
	case strings.HasSuffix(test, "_heavy") && c.run == "":
		return false
	case !regexp.MustCompile(c.run).MatchString(test), c.skip != "" && regexp.MustCompile(c.skip).MatchString(test):
		return false
	}
	return c.module == moduleOf(folder) && (has("./...") || slices.Contains(c.words, "./"+folder+"/"))
}

func moduleOf(folder string) string {
	for ; folder != "."; folder = path.Dir(folder) {
		if _, err := os.Stat(filepath.Join(root, folder, "go.mod")); err == nil {
			break
		}
	}
	return folder
}

// TestNoTestSkipsItself allows Skip only in this package and heavytest, in rapid's actions, where it discards a draw,
// and under -short or the race detector, which CI uses only for a second run. Each missing tool must be one that SKIP
// can name.
func TestNoTestSkipsItself(t *testing.T) {
	tools := read(t, ".ci/tools")
	for name, file := range goFiles(t) {
		if path.Dir(name) == "cmd/internal/lab/longtest" || path.Dir(name) == "internal/heavytest" {
			continue
		}
		ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				return true
			}
			if callee := types.ExprString(call.Fun); callee == "longtest.Missing" {
				if tool := types.ExprString(call.Args[1]); !strings.Contains(tools, "\n"+strings.Trim(tool, `"`)+" ") {
					t.Errorf("%s: .ci/tools does not list %s", fset.Position(call.Pos()), tool)
				}
			} else if skip.MatchString(callee) && imports(file, "testing") && !slices.ContainsFunc(stack, maySkip) {
				t.Errorf("%s: CI would not notice this skip; wait for a condition, or call longtest.Missing",
					fset.Position(call.Pos()))
			}
			return true
		})
	}
}

var (
	skip      = regexp.MustCompile(`\.Skip(f|Now)?$`)
	secondRun = regexp.MustCompile(`^([^|]* && )?(testing\.Short\(\)|race)( && [^|]*)?$`)
)

// maySkip reports whether a node that encloses a call of Skip makes it harmless.
func maySkip(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.IfStmt:
		return secondRun.MatchString(types.ExprString(n.Cond))
	case *ast.FuncLit:
		return strings.Contains(types.ExprString(n.Type), "*rapid.T")
	case *ast.FuncDecl:
		return strings.Contains(types.ExprString(n.Type), "*rapid.T")
	}
	return false
}

// suffixesFor has the suffixes that a test may have if it uses an expression.
var suffixesFor = map[string][]string{
	"*update":         {"_golden"},
	"heavytest.Only":  {"_heavy"},
	"longtest.Only":   {"_long", "_alone", "_soak"},
	"longtest.Former": {"_upgrade"},
}

// TestTestsHaveTheirSuffixes finds tests that their make target would not select. It does not look into helpers.
func TestTestsHaveTheirSuffixes(t *testing.T) {
	for name, file := range goFiles(t) {
		if path.Dir(name) == "cmd/internal/lab/longtest" {
			continue
		}
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && strings.HasPrefix(f.Name.Name, "Test") {
				checkSuffix(t, name, f)
			}
		}
	}
}

func checkSuffix(t *testing.T, file string, test *ast.FuncDecl) {
	for node := range ast.Preorder(test) {
		switch node.(type) {
		case *ast.StarExpr, *ast.SelectorExpr:
			used := types.ExprString(node.(ast.Expr))
			if want := suffixesFor[used]; want != nil && !hasSuffix(test.Name.Name, want) {
				t.Errorf("%s: %s uses %s, so its name must end in %s", file, test.Name, used, strings.Join(want, " or "))
			}
		}
	}
}

// TestTestsDependOnNoCaller demands the imports that fix the environment and the seed.
func TestTestsDependOnNoCaller(t *testing.T) {
	const module = "github.com/orrery-scheduler/orrery/"
	const hermetic, fixedSeed, rapid = "cmd/internal/lab/hermetic", "internal/fixedseed", "pgregory.net/rapid"
	tests := map[string][]*ast.File{} // by folder
	for name, file := range goFiles(t) {
		if strings.HasSuffix(name, "_test.go") {
			tests[path.Dir(name)] = append(tests[path.Dir(name)], file)
		}
	}
	for folder, files := range tests {
		uses := func(name string) bool {
			return slices.ContainsFunc(files, func(file *ast.File) bool { return imports(file, name) })
		}
		if strings.HasPrefix(folder, "cmd/") && folder != hermetic && !uses(module+hermetic) {
			t.Errorf("%s: the tests get their caller's environment: import _ %q", folder, module+hermetic)
		}
		if uses(rapid) && !uses(module+fixedSeed) {
			t.Errorf("%s: rapid draws other cases in each run: import _ %q", folder, module+fixedSeed)
		}
	}
}

func imports(file *ast.File, path string) bool {
	return slices.ContainsFunc(file.Imports, func(i *ast.ImportSpec) bool { return i.Path.Value == `"`+path+`"` })
}

// The result of goFiles, and the positions in it.
var (
	parsed map[string]*ast.File
	fset   = token.NewFileSet()
)

// goFiles parses the repository's Go files once, except testdata. The keys are their paths from the root.
func goFiles(t *testing.T) map[string]*ast.File {
	if parsed != nil {
		return parsed
	}
	files := map[string]*ast.File{}
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (name == "out" || name == ".git" || entry.Name() == "testdata"):
			return fs.SkipDir
		case strings.HasSuffix(name, ".go"):
			files[name], err = parser.ParseFile(fset, name, read(t, name), parser.SkipObjectResolution)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	parsed = files
	return files
}

func read(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func needCheckout(t *testing.T) {
	for _, probe := range [][]string{{"make", "--version"}, {"git", "rev-parse"}} {
		if err := exec.Command(probe[0], probe[1:]...).Run(); err != nil {
			Missing(t, "checkout", probe[0]+": "+err.Error())
		}
	}
}
