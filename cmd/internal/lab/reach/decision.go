package reach

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/cover"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/source"
)

// Decision is a branch of the product's code: the body of an if, an else or a case. Branches that only a bug or a knob
// leads to are no decisions, nor are those that handle the error of a call.
type Decision struct {
	File      string `json:"file"` // from the root of the module
	Line      int    `json:"line"`
	Function  string `json:"function"`  // or the variable of the package that has it
	Condition string `json:"condition"` // as it is written, on one line

	first token.Position // of its first statement
}

// ID names the decision within one version of the sources.
func (d Decision) ID() string { return fmt.Sprintf("%s:%d", d.File, d.Line) }

// findDecisions returns the decisions of the counted packages, by file and line.
func findDecisions(module fs.FS) (all []Decision, err error) {
	for _, pattern := range []string{
		"actors/*.go", "actors/internal/actor/*.go", "actors/internal/dispatch/*.go", "actors/internal/dispatch/*/*.go",
		"store/*.go", "store/internal/*/*.go",
	} {
		files, err := fs.Glob(module, pattern)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			found, err := decisionsIn(module, file)
			if err != nil {
				return nil, err
			}
			all = append(all, found...)
		}
	}
	return all, nil
}

func decisionsIn(module fs.FS, file string) ([]Decision, error) {
	text, err := fs.ReadFile(module, file)
	if err != nil {
		return nil, err
	}
	f := &finder{files: token.NewFileSet(), text: string(text)}
	parsed, err := parser.ParseFile(f.files, file, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, declaration := range parsed.Decls {
		f.function = ""
		ast.Inspect(declaration, f.visit)
	}
	slices.SortFunc(f.found, func(a, b Decision) int { return cmp.Compare(a.Line, b.Line) })
	return f.found, nil
}

// finder collects the decisions of one file.
type finder struct {
	files    *token.FileSet
	text     string
	function string // that it is in
	found    []Decision
}

func (f *finder) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.FuncDecl:
		f.function = n.Name.Name
	case *ast.ValueSpec:
		f.function = cmp.Or(f.function, n.Names[0].Name)
	case *ast.IfStmt:
		condition := "if " + f.between(n.Cond.Pos(), n.Cond.End())
		if !isKnob(n.Cond) && condition != "if err != nil" {
			f.add(n.Pos(), condition, n.Body.List)
		}
		if otherwise, ok := n.Else.(*ast.BlockStmt); ok {
			f.add(otherwise.Pos(), "else of "+condition, otherwise.List)
		}
	case *ast.CaseClause:
		condition := f.between(n.Pos(), n.Colon)
		planted := len(n.List) == 1 && isKnob(n.List[0])
		if !planted && condition != "case err != nil" {
			f.add(n.Pos(), condition, n.Body)
		}
	}
	return true
}

// knob matches the ways to ask for a knob.
var knob = regexp.MustCompile(`^[\w.]*(Knob\(|knobs\[|\(Knob)`)

// isKnob reports whether a condition can only hold while a knob is set.
func isKnob(condition ast.Expr) bool {
	switch e := condition.(type) {
	case *ast.BinaryExpr:
		if e.Op == token.LAND {
			return isKnob(e.X) || isKnob(e.Y)
		}
		return e.Op == token.LOR && isKnob(e.X) && isKnob(e.Y)
	case *ast.CallExpr, *ast.IndexExpr:
		return knob.MatchString(types.ExprString(e))
	}
	return false
}

// assertion matches the statements that report a bug.
var assertion = regexp.MustCompile(`^(panic|unexpected)\(`)

func (f *finder) add(at token.Pos, condition string, body []ast.Stmt) {
	if len(body) == 0 || assertion.MatchString(f.between(body[0].Pos(), body[0].End())) {
		return
	}
	where := f.files.Position(at)
	f.found = append(f.found, Decision{
		File:      where.Filename,
		Line:      where.Line,
		Function:  f.function,
		Condition: condition,
		first:     f.files.Position(body[0].Pos()),
	})
}

// between returns a part of the source on one line.
func (f *finder) between(from, to token.Pos) string {
	return strings.Join(strings.Fields(f.text[f.files.Position(from).Offset:f.files.Position(to).Offset]), " ")
}

// reached returns the ids of the decisions whose first statement was executed.
func reached(all []Decision, profiles []*cover.Profile) (ids []string) {
	blocks := map[string][]cover.ProfileBlock{}
	for _, p := range profiles {
		blocks[strings.TrimPrefix(p.FileName, source.Module+"/")] = p.Blocks
	}
	for _, d := range all {
		i, exact := slices.BinarySearchFunc(blocks[d.File], d.first, func(b cover.ProfileBlock, at token.Position) int {
			return cmp.Or(cmp.Compare(b.StartLine, at.Line), cmp.Compare(b.StartCol, at.Column))
		})
		if !exact {
			i-- // the last block that starts before it
		}
		if i >= 0 && blocks[d.File][i].Count > 0 {
			ids = append(ids, d.ID())
		}
	}
	return ids
}
