package task

import (
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Command is what an attempt runs, on the member or in a container.
type Command struct {
	Args     []string // the program first, by name or path
	Shell    bool     // Args run a shell that reads the command
	Operator string   // the shell syntax that made a shell necessary; "": the job asked for one
	Script   string   // the text of a file whose path is to follow Args; "": there is none
	Strict   bool     // the shell is to stop at the first step or pipe that fails
}

// ReadCommand converts the options command and shell to a call of that shell or of a script's interpreter, or to split
// words.
func ReadCommand(run *orrerypb.RunAttempt, o *option.Values) (c Command, err error) {
	text, shell := option.CommandText(o.Text("command")), o.Shell("shell")
	if strings.TrimSpace(text) == "" {
		return c, check.Invalidf("command: missing")
	}
	if shell == option.ShellScript {
		if interpreter := option.Interpreter(text); interpreter != nil {
			return Command{Args: interpreter, Script: text}, nil
		}
		shell, c.Strict = option.DefaultShell, true
	}
	if !o.Has("shell") {
		if operator, ok := option.NeedsShellWith(text, slices.Collect(maps.Keys(run.GetParams().GetPlain()))); ok {
			shell = option.DefaultShell
			c.Operator = operator
		}
	}
	c.Shell = shell != ""
	if c.Shell {
		c.Args = []string{shell, "-c", text}
		return c, nil
	}
	c.Args, err = shellquote.Split(text)
	if err != nil {
		return c, check.Invalidf("command: %v: check its quotes and escapes", err)
	}
	if len(c.Args) == 0 || c.Args[0] == "" {
		return c, check.Invalidf("command: missing")
	}
	return c, nil
}

// Variables builds an environment. The zero value is empty.
type Variables struct {
	Lines []string // NAME=value
	index map[string]int
}

// Get returns the value of a variable, or "".
func (v *Variables) Get(name string) string {
	i, ok := v.index[name]
	if !ok {
		return ""
	}
	return v.Lines[i][len(name)+1:]
}

// Set adds or replaces a variable.
func (v *Variables) Set(name, value string) {
	if v.index == nil {
		v.index = map[string]int{}
	}
	i, ok := v.index[name]
	if !ok {
		i = len(v.Lines)
		v.index[name] = i
		v.Lines = append(v.Lines, "")
	}
	v.Lines[i] = name + "=" + value
}

// ResultsLimit returns how many bytes of results an attempt may write. A test run does not know the jobs after it.
func ResultsLimit(run *orrerypb.RunAttempt) int {
	if run.GetHandOver().GetList() || IsTest(execution.Fence(run.GetAttempt().GetFence())) {
		return job.MaxResultsWithList
	}
	return job.MaxValueBytes
}

// ReadResults parses the file $ORRERY_RESULTS, unless err says why it could not be opened. Nothing is masked yet.
func ReadResults(file io.Reader, limit int, err error) (map[string]string, error) {
	var content []byte
	if err == nil {
		content, err = io.ReadAll(io.LimitReader(file, int64(limit)+1))
	}
	if err != nil {
		return nil, check.Invalidf("results: read $%s: %v", job.ResultsVariable, err)
	}
	return job.ParseResultsUpTo(content, limit)
}
