package job

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// A parameter gets the whole value that was written, or its run fails. Its default applies only if nobody wrote one.

// UnknownResults stands in [Parent.Partial] for results of which not even the names were kept.
const UnknownResults = ""

var (
	errPartialResult = fmt.Errorf(
		"lacks some items or members, as the results of all may total at most %d bytes; let them store their results elsewhere",
		MaxValueBytes,
	)
	errPartialOutput = fmt.Errorf(
		"cannot be read, as the output is not handed on whole: it is over %d bytes, or was not kept; write it to $%s instead",
		execution.MaxChainOutput, ResultsVariable,
	)
	errOutputByKey = errors.New("names no item or member, but the output is an object by those; write output.NAME.PATH")
)

// OutputText returns output as a value: valid UTF-8, without line ends at its end.
func OutputText(output []byte) string {
	return strings.ToValidUTF8(strings.TrimRight(string(output), "\r\n"), "\uFFFD")
}

// MergeOutputs turns the outputs of several items or members into one JSON object. It takes them in the order of their
// keys until the next would exceed [execution.MaxChainOutput], and also returns those that it has taken.
func MergeOutputs(byKey map[string]string) (object []byte, merged map[string]string) {
	var entries []string
	size := len("{")
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		entry := string(toJSON(key) + ":" + toJSON(byKey[key]))
		size += len(entry) + len(",")
		if size > execution.MaxChainOutput {
			break
		}
		entries = append(entries, entry)
		merged = withEntry(merged, key, byKey[key])
	}
	return []byte("{" + strings.Join(entries, ",") + "}"), merged
}

// checkPartial returns an error if a path needs more of a result than was handed on. found says that it has a value.
func (p Parent) checkPartial(path string, found bool) error {
	for _, name := range p.Partial {
		if path == name || (!found && strings.HasPrefix(path, name+".")) {
			return errPartialResult
		}
	}
	return nil
}

// withOnlyKey completes a path into the output of a run in which only one item or member has written any, unless it
// names that.
func (p Parent) withOnlyKey(output, path string) string {
	rest, isPart := strings.CutPrefix(path, outputResult+".")
	if !isPart || !p.Several || p.Cut {
		return path
	}
	byKey := elementsOf([]byte(output))
	namesKey := resultOf(byKey, rest) != ""
	maps.DeleteFunc(byKey, func(_, text string) bool { return text == "" })
	if namesKey || len(byKey) != 1 {
		return path
	}
	return outputResult + "." + slices.Collect(maps.Keys(byKey))[0] + "." + rest
}

// checkOutput returns an error unless a path into the output leads to what was written there, or nothing was.
func (p Parent) checkOutput(output, path string) error {
	text, found := valueAt(map[string]string{outputResult: output}, path)
	switch {
	case p.Cut && (path == outputResult || !found):
		return errPartialOutput
	case strings.Contains(text, option.Redacted):
		return errMaskedOutput
	case found:
		return nil
	}
	elements, rest := elementsOf([]byte(output)), strings.TrimPrefix(path, outputResult+".")
	if isMaskedAt(output, rest) {
		return errMaskedOutput
	}
	for _, own := range elements {
		if _, has := valueAt(elementsOf([]byte(own)), rest); has && p.Several {
			return errOutputByKey
		}
	}
	return nil
}

// isMaskedAt reports whether a path cannot be followed because a mask has spoiled the JSON on its way.
func isMaskedAt(text, path string) bool {
	elements := elementsOf([]byte(text))
	if elements == nil {
		return strings.IndexAny(strings.TrimSpace(text), "{[") == 0 && strings.Contains(text, option.Redacted)
	}
	name := resultOf(elements, path)
	return name != "" && name != path && isMaskedAt(elements[name], path[len(name)+1:])
}

// CheckFallbacks returns an error with code Invalid if one of a run's values takes the place of one that is out of its
// reach: a secret of another scope, as named in withheld, or the result of a job that was added to Needs too late.
func CheckFallbacks(j *Job, values Values, parents []Parent, withheld []string) error {
	needsAll := j.Join != JoinAny && slices.ContainsFunc(parents, func(p Parent) bool { return p.Exact })
	for _, v := range values {
		if v.Source != SourceDefault && v.Source != SourceRoot {
			continue
		}
		if slices.Contains(withheld, v.Name) {
			return check.Invalidf("parameter %s: its value is a secret of another scope; give it to a retry, or rename the parameter",
				v.Name)
		}
		named, _ := inJobs(j.Params[v.Name].From, j.neededJobs())
		if needsAll && named != "" && !slices.ContainsFunc(parents, func(p Parent) bool { return p.Job == named }) {
			return check.Invalidf("parameter %s: this run has not followed %s, which was added to needs later; give the value to a retry, or run the chain again",
				v.Name, named)
		}
	}
	return nil
}

// ShadowsEach reports whether each would read something else, or be ambiguous, if a needed job had another name.
func ShadowsEach(j Job, from, to string) bool {
	paths, _ := RenameInPaths(j, from, to)
	first, _, _ := strings.Cut(to, ".")
	_, isParam := j.Params[first]
	_, movesList := paths[j.Each.Name]
	return (movesList && isParam) || (first == j.Each.Name && len(paths) > 0) ||
		(to == j.Each.Name && slices.Contains(j.neededJobs(), from))
}
