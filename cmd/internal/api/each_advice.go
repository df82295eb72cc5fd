package api

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// People write lists as their shell or their former scheduler does. This file says what to write instead.

// keysOfJob has the keys that get indented below each by mistake, and the key of the job that is meant.
var keysOfJob = map[string]string{
	"parallel":     "parallel",
	"max_parallel": "parallel",
	"max-parallel": "parallel",
	"stop_after":   "stop_after",
}

func isKeyOfJob(name string) bool { return keysOfJob[name] != "" }

// notAList returns the error for a text in the place of the list with a name.
func notAList(name, text string) error {
	shown := excerpt([]byte(text))
	if advice := adviseOnRange(name, text); advice != nil {
		return advice
	}
	words := strings.FieldsFunc(shown, func(r rune) bool { return strings.ContainsRune(",; \t\n[]", r) })
	switch {
	case name == "from":
		return check.Invalidf(
			"the list needs the name of the parameter that gets each item: write {NAME: {from: %s}}", shown)
	case strings.ContainsAny(text, "*$`{("):
		return check.Invalidf("%q is not a list, and nothing is expanded here: "+
			"let an earlier job write the list as a result, and write {from: JOB.RESULT}", shown)
	case len(words) != 1:
		return check.Invalidf("%q is not a list: write [%s]", shown, cmp.Or(strings.Join(words, ", "), "a, b"))
	}
	return check.Invalidf(
		"%q is not a list: write [%s] for this item, or {from: %[2]s} for a parameter, a result or a job's items",
		shown, words[0])
}

// numberRange matches 1..5, {1..5}, 1-5, 1:5 and 1 to 5.
var numberRange = regexp.MustCompile(`^\{?(\d{1,9}) *(?:\.\.[.=]?|-|:|to) *(\d{1,9})\}?$`)

// maxSpelledOut is the longest range that advice writes as a list: the months.
const maxSpelledOut = 12

// adviseOnRange returns the error for a range of numbers, or nil if text is none.
func adviseOnRange(name, text string) error {
	ends := numberRange.FindStringSubmatch(text)
	if ends == nil {
		return nil
	}
	first, _ := strconv.Atoi(ends[1]) // both are digits
	last, _ := strconv.Atoi(ends[2])
	n := last - first + 1
	switch {
	case n < 1:
		return nil
	case n > job.MaxItems:
		return check.Invalidf("%q is a range of %d numbers: expected a list, or up to %d shards that share them",
			text, n, job.MaxItems)
	}
	advice := fmt.Sprintf("{%s: %d} for the numbers 0 to %d", name, n, n-1)
	if first > 0 && n > maxSpelledOut {
		advice += fmt.Sprintf(", and add %d in the command", first)
	} else if first > 0 {
		numbers := make([]string, n)
		for i := range numbers {
			numbers[i] = fmt.Sprintf("%0*d", len(ends[1]), first+i)
		}
		advice = fmt.Sprintf("{%s: [%s]}, or %s", name, strings.Join(numbers, ", "), advice)
	}
	return check.Invalidf("%q is a range, which each does not expand: write %s", text, advice)
}

// warnOfRange warns of a list whose only item is a range, as in [1..5].
func (e *Each) warnOfRange() []string {
	if e == nil || len(e.List) != 1 || !strings.Contains(e.List[0], "..") {
		return nil
	}
	if advice := adviseOnRange(e.Name, e.List[0]); advice != nil {
		return []string{fmt.Sprintf("each.%s: has one item: %v", e.Name, advice)}
	}
	return nil
}
