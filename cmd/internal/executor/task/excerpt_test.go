package task

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

func TestExcerpt(t *testing.T) {
	type step func(*Output)
	out := func(text string) step { return func(o *Output) { o.Write(spool.Stdout, []byte(text)) } }
	errs := func(text string) step { return func(o *Output) { o.Write(spool.Stderr, []byte(text)) } }
	note := func(o *Output) { o.Note("waiting for the image") }
	wait := func(*Output) { time.Sleep(staleAfter) }
	rows, long := strings.Repeat("row\n", 5000), strings.Repeat("x", 2000)
	for name, c := range map[string]struct {
		steps []step
		want  string
	}{
		"stdout is flushed last": {[]step{errs("boom\n"), out(rows)}, "row\nrow\nrow\nboom"},
		"stderr comes last":      {[]step{out(rows), errs("boom\n")}, "row\nrow\nrow\nboom"},
		"only stdout":            {[]step{out(rows)}, ""},
		"only stderr":            {[]step{errs(rows)}, ""},
		"blank stderr":           {[]step{out(rows), errs("\n")}, ""},
		"only our notes":         {[]step{note, out(rows)}, ""},
		"an early warning":       {[]step{errs("warning\n"), wait, out("ERROR\n")}, ""},
		"an error after that":    {[]step{errs("warning\n"), wait, out("a\n"), errs("boom")}, "a\nwarning\nboom"},
		"a secret in two writes": {[]step{errs("bad hun"), out("a\n"), errs("ter22\n")}, "a\nbad [redacted]"},
		"a held-back end":        {[]step{out("a\n"), errs("bad hun")}, "a\nbad hun"},
		"a replay":               {[]step{out("a\n"), errs("b\n"), (*Output).Rewind, errs("b\nc\n")}, "a\nb\nc"},
		"many lines":             {[]step{out("a\n"), errs(rows)}, "a" + strings.Repeat("\nrow", excerptStderrLines)},
		"a long last line": {
			[]step{out("a\n"), errs("Error: " + long)}, ("a\nError: " + long)[:execution.MaxOutputTail],
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			o := TailOnly(map[string]string{"password": "hunter22"})
			for _, do := range c.steps {
				do(o)
			}
			o.Flush()
			if got := string(o.Excerpt()); got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}
