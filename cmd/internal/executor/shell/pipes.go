package shell

import (
	"cmp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// With pipefail, `cat big | grep -q x` fails when it finds x: grep stops reading, and SIGPIPE ends cat. As a condition, it
// would silently take the wrong branch. No shell has an option for that, so each writer of a pipe is wrapped, and counts
// as successful if SIGPIPE ends it. The wrapper keeps $? and set -e for the writer, adds no line, and hides from set -x.
const (
	defineWriter = `_orrery_writer() { set -- $?; trap '{ [ $? != 141 ] || exit 0; } 2>/dev/null' EXIT; return $1; }; `
	beforeWriter = `{ { _orrery_writer && :; } 2>/dev/null; ( `
	afterWriter  = ` ); } `
)

// wrapWriters returns a script in which the writers of all pipes are wrapped, and whether it has pipes. A script that
// cannot be parsed stays as it is, for the shell to report.
func wrapWriters(script string) (wrapped string, hasPipes bool) {
	if !strings.Contains(script, "|") {
		return script, false
	}
	file, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return script, true
	}
	type insertion struct {
		at   uint
		text string
	}
	var all []insertion
	for node := range syntax.Preorder(file) {
		pipe := asPipe(node)
		if pipe == nil {
			continue
		}
		hasPipes = true
		if writer := lastOf(pipe.X); !listsJobs(writer) {
			all = append(all, insertion{startOf(writer), beforeWriter}, insertion{pipe.OpPos.Offset(), afterWriter})
		}
	}
	slices.SortStableFunc(all, func(a, b insertion) int { return cmp.Compare(a.at, b.at) })
	var b strings.Builder
	var done uint
	for _, next := range all {
		b.WriteString(script[done:next.at] + next.text)
		done = next.at
	}
	return b.String() + script[done:], hasPipes
}

func asPipe(node syntax.Node) *syntax.BinaryCmd {
	if c, ok := node.(*syntax.BinaryCmd); ok && (c.Op == syntax.Pipe || c.Op == syntax.PipeAll) {
		return c
	}
	return nil
}

// lastOf returns the last step of a pipe, or s itself if it is none.
func lastOf(s *syntax.Stmt) *syntax.Stmt {
	for pipe := asPipe(s.Cmd); pipe != nil; pipe = asPipe(s.Cmd) {
		s = pipe.Y
	}
	return s
}

// startOf returns where a step begins. Its own position may be that of a !, which belongs to the whole pipe.
func startOf(s *syntax.Stmt) uint {
	var starts []uint
	if s.Cmd != nil {
		starts = append(starts, s.Cmd.Pos().Offset())
	}
	for _, r := range s.Redirs {
		starts = append(starts, r.Pos().Offset())
	}
	return slices.Min(starts)
}

// listsJobs reports whether a step is bash's `jobs`, which lists nothing in a subshell.
func listsJobs(s *syntax.Stmt) bool {
	call, ok := s.Cmd.(*syntax.CallExpr)
	return ok && len(call.Args) > 0 && call.Args[0].Lit() == "jobs"
}
