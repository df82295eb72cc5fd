package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// All errors of a job are reported together: as text for every client, and with positions for those that can show them.

// maxListedErrors limits how many errors a response lists.
const maxListedErrors = 100

func joinErrors(errs []error) string {
	var text []string
	for i, err := range errs {
		if i == maxListedErrors && len(errs) > i+1 {
			text = append(text, fmt.Sprintf("and %d more", len(errs)-i))
			break
		}
		text = append(text, err.Error())
	}
	return strings.Join(text, "\n")
}

// parseError rejects a body that cannot be decoded. all lists the mistakes; if it is empty, err is the only one.
func parseError(err error, all ...api.Mistake) error {
	if all == nil {
		m := api.Mistake{Message: err.Error()}
		if located, ok := errors.AsType[*text.Error](err); ok {
			m = api.Mistake{Line: located.Line, Column: located.Column, Message: located.Text}
		}
		all = []api.Mistake{m}
	}
	return &gateway.Refusal{Cause: check.Invalidf("Unable to parse payload: %v", err), Mistakes: all}
}

// Dkron's clients look for these phrases.
const (
	validationFailed = "Job validation failed: "
	dkronSchedule    = "can't parse job schedule: "
	dkronOwnParent   = "the job can not have itself as parent: "
)

// invalidJob rejects the job with a name. err is the first of its mistakes, and is about field.
func invalidJob(name string, err error, field check.Field, all []api.Mistake) error {
	if field.Head() == "schedule" {
		return failValidation(dkronSchedule, err.Error(), all)
	}
	return failValidation(dkronPhrase(name, field), err.Error(), all)
}

// invalidJobs rejects a list with jobs that fail validation.
func invalidJobs(all []api.Mistake) error { return invalidList("", all) }

// invalidList is invalidJobs with a phrase for Dkron's clients, which may be "".
func invalidList(dkron string, all []api.Mistake) error {
	return failValidation(dkron, joinErrors(mistakeLines(all)), all[:min(len(all), maxListedErrors)])
}

func failValidation(dkron, reason string, all []api.Mistake) error {
	return &gateway.Refusal{
		Cause:     check.Invalidf("%s%s", validationFailed, reason),
		DkronText: validationFailed + dkron + reason,
		Mistakes:  all,
	}
}

// dkronPhrase returns dkronOwnParent if the field is a job's need of itself, and otherwise "".
func dkronPhrase(job string, field check.Field) string {
	path := field.Path()
	if slices.Equal(path, []string{"needs", job}) || slices.Equal(path, []string{"wait_for", job}) {
		return dkronOwnParent
	}
	return ""
}

// mistakeLines formats mistakes for the text of an error: one line each, with the name of the job.
func mistakeLines(all []api.Mistake) []error {
	errs := make([]error, len(all))
	for i, m := range all {
		errs[i] = fmt.Errorf("%s %q: %s", cmp.Or(m.Kind, api.KindJob), m.Job, m.Message)
		if m == (api.Mistake{Message: m.Message}) {
			errs[i] = errors.New(m.Message)
		}
	}
	return errs
}

func mistakesOf(read *definition.Definition, errs []error) []api.Mistake {
	all := make([]api.Mistake, len(errs))
	for i, err := range errs {
		all[i] = read.Mistake(read.Name(), err)
	}
	return all
}

// refuse rejects definitions for their mistakes.
func refuse(code check.Code, all []api.Mistake) error {
	return &gateway.Refusal{
		Cause:    check.Errorf(code, "%s", joinErrors(mistakeLines(all))),
		Mistakes: all[:min(len(all), maxListedErrors)],
	}
}

// textWarnings returns warnings about unknown fields, with their positions, and about the job's text.
func textWarnings(read *definition.Definition) []string {
	unknown, _ := unknownFields(read)
	return append(unknown, read.Warnings()...)
}

// unknownFields returns a warning about each unknown field, and their parts.
func unknownFields(read *definition.Definition) ([]string, []api.WarningParts) {
	return api.SplitWarnings("ignored: ", read.Unknown...)
}
