package store

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// withFormerDefaults returns a definition that does under release 1.4.0 what stored does under 1.3.0. That is stored
// itself if nothing differs.
func withFormerDefaults(stored *orrerypb.Job) *orrerypb.Job {
	w := stored
	edit := func() *orrerypb.Job {
		if w == stored {
			w = proto.CloneOf(stored)
		}
		return w
	}
	config := stored.ExecutorConfig
	if stored.Executor == option.ExecutorHTTP && config["body"] != "" && config["method"] == "" {
		edit().ExecutorConfig["method"] = "GET"
	}
	if stored.Executor == option.ExecutorKubernetes && config["ends_with"] == "" && hasSeveralContainers(config["pod"]) {
		edit().ExecutorConfig["ends_with"] = "first"
	}
	if strings.Contains(config["url"], "{{param ") {
		for _, name := range slashesAtTheEnd(wire.ToJob(stored)) {
			allowSlash(edit(), name)
		}
	}
	for i, need := range slices.Concat(stored.Needs, stored.WaitFor) {
		if job.NeedOn(need.On) == job.NeedFailureOrLoss { // which failure now means
			slices.Concat(edit().Needs, edit().WaitFor)[i].On = uint32(job.NeedFailure)
		}
	}
	return w
}

func hasSeveralContainers(pod string) bool {
	var template struct {
		Spec struct{ Containers []json.RawMessage }
	}
	return json.Unmarshal([]byte(pod), &template) == nil && len(template.Spec.Containers) > 1
}

// slashesAtTheEnd returns the parameters that end the path of a job's URL, and may have a / there without saying so.
func slashesAtTheEnd(j job.Job) (names []string) {
	hasSlash := func(text string) bool { return strings.Contains(text, "/") }
	params := maps.Clone(j.AllParams())
	if _, declared := params[j.Each.Name]; !declared && (j.Each.From != "" || slices.ContainsFunc(j.Each.List, hasSlash)) {
		params = job.Params{j.Each.Name: {}}
		maps.Copy(params, j.AllParams())
	}
	for _, name := range params.Names() {
		p := params[name]
		if p.Slash == job.SlashDefault && p.Type == job.ParamText && (p.Choices == nil || slices.ContainsFunc(p.Choices, hasSlash)) &&
			option.EndsPath(j.ExecutorConfig, name) {
			names = append(names, name)
		}
	}
	return names
}

// allowSlash declares the item as a parameter if necessary.
func allowSlash(w *orrerypb.Job, name string) {
	param := w.Params[name]
	if param == nil {
		param = w.Each.Params[name]
	}
	if param == nil {
		param = new(orrerypb.Param)
		if w.Each.Params == nil {
			w.Each.Params = map[string]*orrerypb.Param{}
		}
		w.Each.Params[name] = param
	}
	param.Slash = uint32(job.SlashAllow)
}

// unreachableResults returns a line for each parameter that names a job outside of needs, and so gets its default.
func unreachableResults(tx *txn.Tx, j job.Job) (lines []string) {
	for _, name := range j.Params.Names() {
		path, isOfParent := j.Params[name].From, false
		for _, need := range j.Needs {
			if rest, found := strings.CutPrefix(j.Params[name].From, need.Job+"."); found && len(rest) < len(path) {
				path, isOfParent = rest, true
			}
		}
		first, _, isPath := strings.Cut(path, ".")
		isNeeded := slices.ContainsFunc(j.Needs, func(n job.Need) bool { return n.Job == first })
		if len(j.Needs) > 0 && (isOfParent || j.Triggers == nil) && isPath && !isNeeded && first != "output" && tx.StoredJob(first) != nil {
			lines = append(lines, "from params."+name)
		}
	}
	return lines
}
