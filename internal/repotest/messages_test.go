package repotest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// No code inspects the text of one of our own messages, so that rewording one cannot change behavior. An error
// carries a code, a field or a type instead. A phrase that we cannot reword, because a library or another release
// writes it, has a name that ends in Phrase, and a comment that says who writes it.

// readsMessages lists the files that break the rule, each for its reason.
var readsMessages = map[string]string{
	"cmd/internal/lab/manifests/chart.go": "a test: it checks what the chart says about wrong values",
}

var (
	// message matches an expression that is the text of an error, of an answer, or of a reason.
	message = regexp.MustCompile(`(\.Error\(\)|^fmt\.Sprint\(\w*[eE]rr\)|\.GetError\(\)\.GetText\(\)|\b(err|e|cause)\.Text|` +
		`\.(Message|Reason|Detail|Why|Against|Err)|\.(Message|GetReason|GetError|GetErr|GetDetail)\(\)|\.(Against|Shortfall)\(.*\))$`)

	// searches matches the functions of package strings that look for their second argument in their first.
	searches = regexp.MustCompile(`^strings\.(Contains|Count|Cut|CutPrefix|CutSuffix|EqualFold|HasPrefix|HasSuffix|Index|LastIndex|Replace|ReplaceAll|Split\w*|TrimPrefix|TrimSuffix)$`)

	// matches matches the methods of a regular expression that read their first argument.
	matches = regexp.MustCompile(`\.(MatchString|Find\w*String\w*|ReplaceAll\w*String\w*)$`)
)

// inspections says, one line each, where a file looks into a message. It knows no types: it goes by the names of
// fields and methods, and follows variables within a function.
func inspections(t *testing.T, s source) (found []string) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, s.path, s.text, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for _, decl := range file.Decls {
		holds := messageVariables{}
		for node := range ast.Preorder(decl) {
			if holds.isInspection(node) {
				found = append(found, fmt.Sprintf("%s:%d: inspects the text of a message",
					s.path, fset.Position(node.Pos()).Line))
			}
			holds.assign(node)
		}
	}
	return found
}

// messageVariables are the local variables that hold a message, by name.
type messageVariables map[string]bool

func (m messageVariables) assign(node ast.Node) {
	if a, ok := node.(*ast.AssignStmt); ok {
		for i, value := range a.Rhs {
			if name, ok := a.Lhs[i].(*ast.Ident); ok {
				m[name.Name] = m.isMessage(value)
			}
		}
	}
}

func (m messageVariables) isMessage(e ast.Expr) bool {
	if call, ok := e.(*ast.CallExpr); ok && len(call.Args) > 0 {
		switch name := types.ExprString(call.Fun); {
		case name == "string", name == "strings.ToLower",
			strings.HasPrefix(name, "strings.Trim"), strings.HasPrefix(name, "strings.Cut"):
			return m.isMessage(call.Args[0])
		}
	}
	text := types.ExprString(e)
	return m[text] || message.MatchString(text)
}

func (m messageVariables) isInspection(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.CallExpr:
		name := types.ExprString(n.Fun)
		return len(n.Args) > 0 &&
			m.isMessage(n.Args[0]) &&
			((matches.MatchString(name) && !namedPhrase.MatchString(name)) ||
				(searches.MatchString(name) && !isFixed(n.Args[1])))
	case *ast.BinaryExpr:
		return (n.Op == token.EQL || n.Op == token.NEQ) &&
			((m.isMessage(n.X) && isSentence(n.Y)) || (m.isMessage(n.Y) && isSentence(n.X)))
	case *ast.SwitchStmt:
		return n.Tag != nil && m.isMessage(n.Tag) && slices.ContainsFunc(n.Body.List, func(c ast.Stmt) bool {
			return slices.ContainsFunc(c.(*ast.CaseClause).List, isSentence)
		})
	}
	return false
}

// isFixed reports whether no rewording can change what is searched for: a named phrase, or white space and quotes.
func isFixed(e ast.Expr) bool {
	text := types.ExprString(e)
	literal, err := strconv.Unquote(text)
	return (err == nil && strings.Trim(strings.TrimSpace(literal), `\"`) == "") || namedPhrase.MatchString(text)
}

var namedPhrase = regexp.MustCompile(`^(fmt\.Sprintf\()?[\w.]+Phrase\b`)

// isSentence reports whether e is a literal of several words. A single word, such as timeout, is a code.
func isSentence(e ast.Expr) bool {
	literal, ok := e.(*ast.BasicLit)
	return ok && literal.Kind == token.STRING && strings.Contains(literal.Value, " ")
}

func TestNoCodeInspectsOurMessages(t *testing.T) {
	excused, files := map[string]bool{}, 0
	err := fs.WalkDir(os.DirFS("."), ".", func(p string, d fs.DirEntry, err error) error {
		if err == nil && (p == "out" || p == ".git" || d.Name() == "testdata") && d.IsDir() {
			return fs.SkipDir
		}
		if err != nil || path.Ext(p) != ".go" || strings.HasSuffix(p, "_test.go") || strings.HasSuffix(p, ".pb.go") {
			return err
		}
		text, err := os.ReadFile(p)
		files++
		for _, line := range inspections(t, source{p, string(text)}) {
			excused[p] = readsMessages[p] != ""
			if !excused[p] {
				t.Error(line)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for file := range readsMessages {
		if !excused[file] {
			t.Errorf("%s needs no exception: remove it", file)
		}
	}
	if files < 300 {
		t.Errorf("only %d files were read: this test no longer sees the module", files)
	}
}

// TestPlantedInspectionsAreFound shows that the rule has teeth.
func TestPlantedInspectionsAreFound(t *testing.T) {
	for code, want := range map[string]int{
		`_ = strings.Contains(err.Error(), "never due")`:                   1,
		`_ = strings.HasPrefix(err.Error(), kind)`:                         1,
		`_, _ = strings.CutPrefix(fmt.Sprint(err), prefix)`:                1,
		`_ = strings.HasSuffix(r.GetError().GetText(), "twice")`:           1,
		`_ = strings.TrimPrefix(x.Reason, "waits: ")`:                      1,
		`_ = strings.Replace(p.Against(m), "is draining", "", 1)`:          1,
		`_ = field.FindStringSubmatch(m.Message)`:                          1,
		`_ = err.Error() == "not found"`:                                   1,
		`switch err.Error() { case "not found": }`:                         1,
		`s := strings.ToLower(err.Error()); _ = strings.Contains(s, "no")`: 1,

		`_ = strings.Contains(err.Error(), natsPhrase)`:             0,
		`_, _, _ = strings.Cut(err.Error(), "\n")`:                  0,
		`_ = x.Reason == "timeout" || x.Reason == ""`:               0,
		`_ = err.Error() == last.Error()`:                           0,
		`_ = strings.Contains(job.Schedule, "@every")`:              0,
		`s := err.Error(); s = name; _ = strings.Contains(s, "no")`: 0,
	} {
		if found := inspections(t, source{"x.go", "package p; func f() {" + code + "}"}); len(found) != want {
			t.Errorf("%s: found %q, want %d", code, found, want)
		}
	}
}
