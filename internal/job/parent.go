package job

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Parent is an ended run of a needed job. Besides its Results it has the results exit_code,
// outcome and output.
type Parent struct {
	Job       string
	Execution execution.ID
	Outcome   execution.Outcome
	ExitCode  int
	Output    []byte
	Results   map[string]string

	ItemsLeftOut int  // items whose results did not fit
	NoItems      bool // its list was empty, or all its items were skipped

	// See [execution.Handed].
	Stdout   []byte
	NoStdout bool
	Cut      bool
	Sealed   map[string][]byte

	// Exact is false for a run that ended under release 1.1.0 or earlier. Its result output includes stderr, and it has
	// neither of the following.
	Exact   bool
	Several bool     // Stdout is a JSON object by item or member
	Partial []string // the results that may lack an item or a member; see UnknownResults
}

// The results that every parent has, whether or not it writes any.
const (
	outputResult   = "output"
	exitCodeResult = "exit_code"
	outcomeResult  = "outcome"
)

// TakesWrittenResults reports whether a parameter or the items of j may get their values from a result that the job
// parent writes. That is false if j takes only the parent's output, for example.
func TakesWrittenResults(j Job, parent string) bool {
	isWritten := func(from string) bool {
		path, _, ok := j.pathAmongNeeds(parent, from)
		name, _, _ := strings.Cut(path, ".")
		return ok && name != outputResult && name != exitCodeResult && name != outcomeResult
	}
	takes := j.listIsResult() && isWritten(j.Each.From)
	for _, name := range j.Params.Names() {
		takes = takes || isWritten(j.Params[name].path(name))
	}
	return takes
}

// emptyResult is any result of a run without items: an object by item.
const emptyResult = "{}"

// inJobs splits a path into the job that it begins with, or "", and the rest. Of several such names,
// the longest counts.
func inJobs(path string, jobs []string) (job, rest string) {
	for _, name := range jobs {
		if len(name) > len(job) && strings.HasPrefix(path, name+".") {
			job = name
		}
	}
	return job, strings.TrimPrefix(path, job+".")
}

// resultAt finds the result for a parameter. A path that begins with the name of a parent refers only to that one.
// The error says why a parent's value would not be the one that it wrote.
func resultAt(param Param, path string, parents []Parent) (v Value, found bool, err error) {
	jobs := make([]string, len(parents))
	for i, p := range parents {
		jobs[i] = p.Job
	}
	named, path := inJobs(path, jobs)
	for _, p := range parents {
		if named != "" && p.Job != named {
			continue
		}
		v, found, problem := p.result(path)
		if !found && p.NoItems && param.Default == nil && named != "" && !strings.Contains(path, ".") {
			v.Text, found = emptyResult, true
		}
		if v.Sealed != nil && !param.Secret && (param.Type != ParamText || param.Choices != nil) {
			problem = errors.New("is secret, so its type cannot be checked; declare the parameter as secret")
		}
		if !found && param.From != "" && slices.Contains(p.Partial, UnknownResults) {
			problem = cmp.Or(problem, errPartialResult)
		}
		if problem != nil {
			problem = fmt.Errorf("from %s %d: %s %w", p.Job, p.Execution, check.Shorten(path), problem)
		}
		if found {
			v.Source = SourceResult
			v.Job = p.Job
			v.Execution = p.Execution
			return v, true, problem
		}
		err = cmp.Or(err, problem)
	}
	return Value{}, false, err
}

var (
	errMaskedResult = errors.New(
		"is masked as a secret. Secret results reach only jobs of the same scope, and need this release on all members",
	)
	errMaskedOutput = errors.New("is masked as a secret; write it to $" + ResultsVariable + " instead")
	errCutOutput    = fmt.Errorf(
		"cannot be read, as only the end of the output is handed on, at most %d bytes; write it to $%s instead",
		execution.MaxChainOutput, ResultsVariable,
	)
)

// result returns the result at a path, which may continue into JSON.
func (p Parent) result(path string) (v Value, found bool, err error) {
	if sealed := p.Sealed[path]; sealed != nil {
		return Value{Sealed: sealed}, true, nil
	}
	output, exact := p.Output, p.Exact
	if (exact && p.NoStdout) || (len(p.Stdout) > 0 && (exact || path != outputResult)) {
		output = p.Stdout
	}
	all := map[string]string{
		exitCodeResult: strconv.Itoa(p.ExitCode),
		outcomeResult:  p.Outcome.String(),
		outputResult:   OutputText(output),
	}
	maps.Copy(all, p.Results)
	name := resultOf(all, path)
	_, written := p.Results[name]
	if name == outputResult && !written {
		path = p.withOnlyKey(all[name], path)
	}
	v.Text, found = valueAt(all, path)
	unreadable := !found && !json.Valid([]byte(all[name]))
	switch {
	case written &&
		(strings.Contains(v.Text, option.Redacted) || (unreadable && strings.Contains(all[name], option.Redacted))):
		err = errMaskedResult
	case written && p.ItemsLeftOut > 0 && (path == name || !found):
		// A sum over some of the items would be silently wrong.
		err = fmt.Errorf("lacks %d items, as the results of all may total at most %d bytes; read them from the file $%s instead", p.ItemsLeftOut, MaxValueBytes, ItemsVariable)
	case written, name != outputResult:
		err = p.checkPartial(path, found)
	case exact:
		err = p.checkOutput(all[name], path)
	case path == outputResult:
	case strings.Contains(v.Text, option.Redacted):
		err = errMaskedOutput
	case unreadable && p.Cut && p.Outcome == execution.OutcomeSucceeded:
		err = errCutOutput
	}
	return v, found, err
}

// resultOf returns the name of the result that a path leads into, or "".
func resultOf(results map[string]string, path string) string {
	for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '.') {
		if _, found := results[path[:end]]; found {
			return path[:end]
		}
	}
	return ""
}

// ResultPath returns the name of the result that a path leads into, or "", and the rest, which is empty or begins with
// a dot.
func (p Parent) ResultPath(path string) (name, rest string) {
	name = resultOf(p.Results, path)
	return name, path[len(name):]
}

// pathIn returns the path at which a parameter looks in the results of a needed job. ok is false if it
// names another job.
func (j Job) pathIn(parent, param string) (path string, named, ok bool) {
	return j.pathAmongNeeds(parent, j.Params[param].path(param))
}

func (j Job) neededJobs() []string {
	jobs := make([]string, len(j.Needs))
	for i, need := range j.Needs {
		jobs[i] = need.Job
	}
	return jobs
}

func (j Job) pathAmongNeeds(parent, from string) (path string, named, ok bool) {
	job, path := inJobs(from, j.neededJobs())
	return path, job == parent, job == "" || job == parent
}

// resultReaders returns the parameters of the job and, under the name of the item, one for a list that is a result.
func (j Job) resultReaders() Params {
	if !j.listIsResult() {
		return j.Params
	}
	return withEntry(maps.Clone(j.Params), j.Each.Name, Param{From: j.Each.From})
}

func (j Job) listIsResult() bool {
	first, _, _ := strings.Cut(j.Each.From, ".")
	_, isParam := j.Params[first]
	return first != "" && !isParam
}

// TakesList reports whether the job may take its items from the results of a needed job.
func TakesList(j Job, parent string) bool {
	_, _, ok := j.pathAmongNeeds(parent, j.Each.From)
	return ok && j.listIsResult()
}

// TakesResult reports whether a parameter of the job may look into a result of a needed job.
func TakesResult(j Job, parent, result string) bool {
	return slices.ContainsFunc(j.Params.Names(), func(name string) bool {
		path, _, ok := j.pathIn(parent, name)
		return ok && strings.HasPrefix(path+".", result+".")
	})
}

// RenameInPaths returns the From of each parameter that names a needed job, for when that job has another name.
// ambiguous is a parameter that would then mean another result, or "". The name of the item stands for the
// From of Each.
func RenameInPaths(j Job, from, to string) (paths map[string]string, ambiguous string) {
	var before, after []string
	renamed := func(job string) string {
		if job == from {
			return to
		}
		return job
	}
	for _, need := range j.Needs {
		before, after = append(before, need.Job), append(after, renamed(need.Job))
	}
	paths = map[string]string{}
	readers := j.resultReaders()
	for _, name := range readers.Names() {
		path := readers[name].From
		job, rest := inJobs(path, before)
		if job == from {
			path = to + "." + rest
			paths[name] = path
		}
		if now, _ := inJobs(path, after); now != renamed(job) {
			return nil, name
		}
	}
	return paths, ""
}

// SecretResults returns the paths in the results of a needed job that the job takes as secret parameters.
func (j Job) SecretResults(parent string) (paths []string) {
	for _, name := range j.Params.Names() {
		if path, _, ok := j.pathIn(parent, name); ok && j.Params[name].Secret {
			paths = append(paths, path)
		}
	}
	return paths
}

// CheckParent returns the error, with code Invalid, for which the job's run after a parent would fail, or would miss a
// result that is misspelled. root has the values of the chain's first run. What other needed jobs may supply
// is not checked.
func (j Job) CheckParent(parent Parent, root Given) error {
	own, unused := Params{}, maps.Clone(parent.Results)
	var unset []string
	for _, name := range j.Params.Names() {
		path, named, ok := j.pathIn(parent.Job, name)
		if !ok {
			continue
		}
		_, found, _ := parent.result(path)
		delete(unused, resultOf(parent.Results, path))
		if !found {
			unset = append(unset, path)
		}
		if found || named || len(j.Needs) == 1 {
			own[name] = j.Params[name]
		}
	}
	for _, name := range slices.Sorted(maps.Keys(unused)) {
		if near := check.Nearest(name, unset); near != "" {
			return check.Invalidf("result %s: no parameter takes it; did you mean %s?", name, near)
		}
	}
	_, err := own.Resolve(Given{}, root, []Parent{parent})
	_, named, _ := j.pathAmongNeeds(parent.Job, j.Each.From)
	if err == nil && j.listIsResult() && (named || len(j.Needs) == 1) {
		_, err = j.Each.Items(nil, []Parent{parent})
	}
	return err
}
