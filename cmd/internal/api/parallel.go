package api

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// Only requests and files have a list in parallel, or a percentage in stop_after. Responses keep one type for each field,
// and have those in canary and stop_after_percent, which requests may use too.

// Steps is the value of parallel. A single step is written without a list.
type Steps []Amount

func (s *Steps) UnmarshalJSON(data []byte) error {
	*s = nil
	value := decodeAny(data)
	if value == nil || value == "" {
		return nil
	}
	list, isList := value.([]any)
	if !isList {
		list = []any{value}
	} else if len(list) == 0 {
		return check.Invalidf("the list is empty: expected steps such as [1, 25%%]")
	}
	for _, step := range list {
		*s = append(*s, Amount(itemText(step)))
	}
	return nil
}

func (s Steps) MarshalJSON() ([]byte, error) {
	if len(s) > 1 {
		return json.Marshal([]Amount(s))
	}
	return cmp.Or(s...).MarshalJSON()
}

// Schema describes the form of responses in OpenAPI.
func (Steps) Schema(r huma.Registry) *huma.Schema { return Amount("").Schema(r) }

// Threshold is the value of stop_after: a number in decimal, with a % after it for a percentage. "" is 0.
type Threshold string

func thresholdOf(n int64) Threshold {
	if n == 0 {
		return ""
	}
	return Threshold(strconv.FormatInt(n, 10))
}

func (t *Threshold) UnmarshalJSON(data []byte) error {
	value := decodeAny(data)
	if value == nil {
		return nil
	}
	number, isPercent := strings.CutSuffix(strings.TrimSpace(itemText(value)), "%")
	n, isNumber := yaml.Int(strings.TrimSpace(number))
	if !isNumber || (isPercent && (n < 1 || n > 100)) {
		return check.Invalidf("%s: expected a whole number, or a percentage from 1%% to 100%%", excerpt(data))
	}
	*t = thresholdOf(n)
	if isPercent {
		*t += "%"
	}
	return nil
}

func (t Threshold) MarshalJSON() ([]byte, error) { return Amount(cmp.Or(t, "0")).MarshalJSON() }

// Schema describes the form of responses in OpenAPI.
func (Threshold) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: huma.TypeInteger, Format: "int64"}
}

func (c *conversion) parallel(w *job.Job, j *Job) {
	if len(j.Parallel) > 1 && len(j.Canary) > 0 {
		c.fail(check.Fieldf("canary", "parallel has steps too: set only one of them"))
	}
	for _, step := range j.Canary {
		w.Canary = append(w.Canary, c.step(step))
	}
	for i, step := range j.Parallel {
		if i < len(j.Parallel)-1 {
			w.Canary = append(w.Canary, c.step(step))
		} else {
			w.Parallel = c.step(step)
		}
	}
}

func (c *conversion) step(a Amount) job.Parallel {
	step, err := job.ParseParallel(strings.ReplaceAll(string(a), " ", ""))
	if err == nil {
		return step
	}
	if strings.Contains(string(a), ",") {
		err = check.Valuef("parallel", "%s: expected one number or percentage, or steps in a list such as [1, 25%%]",
			check.Quote(string(a)))
	}
	c.fail(err)
	return job.Parallel{N: 1} // valid, so that the error is reported once
}

func (c *conversion) stopAfter(w *job.Job, j *Job) {
	number, isPercent := strings.CutSuffix(string(j.StopAfter), "%")
	n, _ := strconv.Atoi(number) // "" is 0
	w.StopAfterPercent = j.StopAfterPercent
	switch {
	case !isPercent:
		w.StopAfter = n
	case j.StopAfterPercent != 0 && j.StopAfterPercent != n:
		c.fail(check.Valuef("stop_after", "%s and stop_after_percent %d disagree: set only one of them",
			j.StopAfter, j.StopAfterPercent))
	default:
		w.StopAfterPercent = n
	}
}

// Folded returns a valid job as files have it: with its canary in parallel, and its percentage in stop_after.
func (j Job) Folded() Job {
	j.Parallel = slices.Concat(Steps(j.Canary), j.Parallel)
	j.Canary = nil
	if j.StopAfterPercent != 0 {
		j.StopAfter = thresholdOf(int64(j.StopAfterPercent)) + "%"
		j.StopAfterPercent = 0
	}
	return j
}
