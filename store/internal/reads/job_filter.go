package reads

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
)

// Values of ListJobsRequest.status. [JobStatuses] has the complete list.
const (
	StatusFailed    = "failed"           // the last run failed or was lost
	StatusUnplaced  = "unplaced"         // the latest due time found no member
	StatusEarly     = "early"            // the job recently ran too early, because the clock was ahead
	StatusAttention = "attention"        // the job is named in ListJobsRequest.attention
	statusPartly    = "partially_failed" // the last run failed on only some members
	statusRunning   = "running"          // an execution is running
)

// JobStatuses lists the values of ListJobsRequest.status, most of which come from Dkron. Each selects the jobs whose
// last run had one of the given outcomes; nil means that the status does not test the outcome. Only a job with
// [schedule.CompatDkron] can be partially failed, and it then matches no outcome.
var JobStatuses = []Choice[[]execution.Outcome]{
	{"", nil},
	{"success", []execution.Outcome{execution.OutcomeSucceeded}},
	{StatusFailed, []execution.Outcome{execution.OutcomeFailed, execution.OutcomeLost}},
	{statusPartly, nil},
	{statusRunning, nil},
	{"cancelled", []execution.Outcome{execution.OutcomeCancelled}}, // not in Dkron
	{"untriggered", []execution.Outcome{execution.OutcomeNone}},
	{StatusUnplaced, nil},  // not in Dkron
	{StatusEarly, nil},     // not in Dkron
	{StatusAttention, nil}, // not in Dkron
}

// Values of ListJobsRequest.disabled. 0 selects both disabled and enabled jobs.
const (
	OnlyDisabled = 1
	OnlyEnabled  = 2
)

// jobFilters returns the predicates that a job must all satisfy to match a request. The error is Invalid for an unknown
// value of status or disabled.
func jobFilters(req *orrerypb.ListJobsRequest) (keep []func(*lazy.Job) bool, err error) {
	outcomes, err := choose("status", req.Status, JobStatuses)
	if err != nil {
		return nil, err
	}
	switch req.Disabled {
	case 0:
	case OnlyDisabled, OnlyEnabled:
		keep = append(keep, func(j *lazy.Job) bool {
			return (j.Number(field.StateDisabled) != 0) == (req.Disabled == OnlyDisabled)
		})
	default:
		return nil, check.Invalidf("list: disabled %d, want 0 for any, %d for disabled or %d for enabled jobs",
			req.Disabled, OnlyDisabled, OnlyEnabled)
	}
	switch req.Status {
	case StatusUnplaced:
		keep = append(keep, (*lazy.Job).Unplaced)
	case StatusEarly:
		keep = append(keep, func(j *lazy.Job) bool {
			return dues.RecentlyEarly(j.Brief().State, j.Query.State.Meta.LastAtNs)
		})
	case StatusAttention:
		names := slices.Sorted(slices.Values(req.Attention))
		keep = append(keep, func(j *lazy.Job) bool {
			_, named := slices.BinarySearch(names, j.Name())
			return named
		})
	case statusRunning:
		keep = append(keep, (*lazy.Job).RunsNow)
	case statusPartly:
		keep = append(keep, partiallyFailed)
	}
	if outcomes != nil {
		keep = append(keep, func(j *lazy.Job) bool {
			return !partiallyFailed(j) && slices.Contains(outcomes, execution.Outcome(j.Number(field.StateLastOutcome)))
		})
	}
	if req.Query != "" {
		keep = append(keep, func(j *lazy.Job) bool {
			return strings.Contains(j.Name(), req.Query) || strings.Contains(j.Text(field.JobDisplayName), req.Query)
		})
	}
	if req.Running {
		keep = append(keep, (*lazy.Job).RunsNow)
	}
	if req.Executor != "" {
		keep = append(keep, func(j *lazy.Job) bool { return j.Text(field.JobExecutor) == req.Executor })
	}
	if req.Owner != "" {
		keep = append(keep, func(j *lazy.Job) bool { return j.Text(field.JobOwner) == req.Owner })
	}
	if req.Search != "" {
		keep = append(keep, newJobSearch(req.Search, req.Masked).matches)
	}
	if part := strings.ToLower(req.Description); part != "" {
		keep = append(keep, func(j *lazy.Job) bool { return containsFold(j.Text(field.JobDescription), part) })
	}
	if len(req.Metadata) > 0 {
		keep = append(keep, func(j *lazy.Job) bool { return hasEntries(j, field.JobMetadata, req.Metadata) })
	}
	if len(req.Labels) > 0 {
		keep = append(keep, func(j *lazy.Job) bool { return hasEntries(j, field.JobLabels, req.Labels) })
	}
	return keep, nil
}

// partiallyFailed reports whether the job's last execution counts as partially failed.
func partiallyFailed(j *lazy.Job) bool { return j.Number(field.StatePartly) != 0 }

// hasEntries reports whether a map in a job's definition, such as its labels, contains every entry of want. at is the
// map's protobuf field number.
func hasEntries(j *lazy.Job, at protowire.Number, want map[string]string) bool {
	all := true
	for key, value := range want {
		got, ok := peek.Entry(j.Job(), at, key)
		all = all && ok && got == value
	}
	return all
}

// jobSearch looks for a text in the name, display name, owner and command of jobs, ignoring case.
type jobSearch struct {
	text   string // the text to find, in lower case
	word   string // the longest word of text, for a quick test of single options
	masked bool   // search commands as readers see them, so that a match cannot reveal a secret
}

func newJobSearch(text string, masked bool) jobSearch {
	s := jobSearch{text: strings.ToLower(text), masked: masked}
	for word := range strings.FieldsSeq(s.text) {
		if len(word) > len(s.word) {
			s.word = word
		}
	}
	return s
}

// matches reports whether a job contains the text. Assembling the command line from the executor's options is
// expensive, so it is done only if some option contains the longest word of the text.
func (s jobSearch) matches(j *lazy.Job) bool {
	inOptions := false
	for f, job := (peek.Field{}), j.Job(); job != ""; {
		switch f, job = peek.Next(job); f.At {
		case field.JobName, field.JobDisplayName, field.JobOwner:
			if containsFold(f.Bytes, s.text) {
				return true
			}
		case field.JobOptions:
			inOptions = inOptions || containsFold(peek.Bytes(f.Bytes, peek.EntryValue), s.word)
		}
	}
	return inOptions && s.inCommand(j, false) && (!s.masked || s.inCommand(j, true))
}

// inCommand reports whether a job's command line contains the text. With masked, possible secrets are hidden first.
func (s jobSearch) inCommand(j *lazy.Job, masked bool) bool {
	j.Query.KV.Spend(kv.WorkOfDecoding(j.Definition))
	return containsFold(option.CommandLine(j.Text(field.JobExecutor), func(name string) string {
		value, _ := peek.Entry(j.Job(), field.JobOptions, name)
		if masked {
			return option.ForReaders(name, value)
		}
		return value
	}), s.text)
}

// containsFold reports whether text contains lower, ignoring case. lower must be in lower case.
func containsFold(text, lower string) bool { return strings.Contains(strings.ToLower(text), lower) }
