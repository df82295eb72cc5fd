package job

import (
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// A job means what it did under the rules that it was written under. This file lists what differs between the rules
// since release 1.0.0, and legacy.go what differs from the releases before it.

// RuleChange is a key of a job whose meaning a release has changed.
type RuleChange struct {
	Key   string         // its path in a definition, such as params.repo
	Since schedule.Rules // the first rules with the new meaning
	Now   string         // a clause that says what the new meaning is
	Keep  string         // what to write to keep the former meaning; "": only the former rules do
}

// RuleChanges returns the keys of a job that mean something else under the current rules than under some earlier ones.
func RuleChanges(j Job, rules schedule.Rules) []RuleChange {
	var all []RuleChange
	if CountsWorkingDates(j) {
		all = append(all, RuleChange{
			"schedule", schedule.Rules8, "W counts the working days in the month of the date that a run is for", "",
		})
	}
	if j.Executor == option.ExecutorKubernetes {
		all = append(all, RuleChange{"executor", schedule.Rules8, "kubernetes is built in, and not a plugin", ""})
	}
	for _, name := range ambiguousPathParams(j) {
		all = append(all, RuleChange{
			"params." + name,
			schedule.Rules7,
			"a value with / fails its run, as it is in the middle of the url's path",
			"slash: allow",
		})
	}
	for _, key := range keysTakingOutput(j) {
		all = append(all, RuleChange{
			key,
			schedule.Rules8,
			"output is only stdout, is an object if it is from items or several members, and fails the run unless it is whole",
			"",
		})
	}
	if len(j.Uses) > 0 && j.Schedule != "" && j.Schedule != "@manually" &&
		j.StartDeadline == 0 && j.ResourceQueue == 0 {
		all = append(all, RuleChange{
			"uses",
			schedule.Rules7,
			"at most 10 due times wait for resources, and further ones are missed",
			"a higher resource_queue",
		})
	}
	return slices.DeleteFunc(all, func(c RuleChange) bool { return c.Since <= schedule.OrCurrent(rules) })
}

// KeepsRules reports whether a job has earlier rules, and they make a difference.
func KeepsRules(j Job) bool {
	return schedule.OrCurrent(j.Rules) < schedule.CurrentRules && len(RuleChanges(j, j.Rules)) > 0
}

// CountsWorkingDates reports whether the due times of a job may differ between rules.
func CountsWorkingDates(j Job) bool {
	return j.ForDate != schedule.ForSame && schedule.DependsOnRules(j.ScheduleSpec(ClusterConfig{}, time.Time{}))
}

// Replacing returns the FormerRules of a job that replaces a stored one at a time.
func Replacing(j, stored Job, cfg ClusterConfig, now time.Time) schedule.FormerRules {
	if !CountsWorkingDates(j) || !CountsWorkingDates(stored) {
		return schedule.FormerRules{}
	}
	rules, former := schedule.OrCurrent(j.Rules), schedule.OrCurrent(stored.Rules)
	if rules == former {
		return stored.Former
	}
	if schedule.DateOf(now, j.dateZone(cfg)) < stored.Former.Until { // the previous change has not taken effect yet
		former = stored.Former.Rules
	}
	if rules == former {
		return schedule.FormerRules{}
	}
	return schedule.FormerRules{Rules: former, Until: schedule.FirstMonthFor(j.ScheduleSpec(cfg, now), former, now)}
}

// FirstMove returns the days of the first due times within a year that differ between two jobs with the same schedule
// and other rules. differs is false if there are none, or one job is never due again.
func FirstMove(a, b Job, cfg ClusterConfig, now time.Time) (before, after schedule.Date, differs bool) {
	first, err := schedule.Parse(a.ScheduleSpec(cfg, now))
	if err != nil {
		return 0, 0, false
	}
	second, err := schedule.Parse(b.ScheduleSpec(cfg, now))
	if err != nil {
		return 0, 0, false
	}
	at := schedule.FirstDifference(first, second, now, now.AddDate(1, 0, 0))
	if at.IsZero() {
		return 0, 0, false
	}
	from, to := first.Next(at.Add(-1)), second.Next(at.Add(-1))
	return schedule.DateOf(from, first.Zone()), schedule.DateOf(to, first.Zone()), !from.IsZero() && !to.IsZero()
}

// keysTakingOutput returns the keys of a job that take the output of a job that it needs, or a part of it.
func keysTakingOutput(j Job) (keys []string) {
	takesOutput := func(from string) bool {
		_, path := inJobs(from, j.neededJobs())
		name, _, _ := strings.Cut(path, ".")
		return len(j.Needs) > 0 && name == outputResult
	}
	for _, name := range j.Params.Names() {
		if takesOutput(j.Params[name].path(name)) {
			keys = append(keys, "params."+name)
		}
	}
	if j.listIsResult() && takesOutput(j.Each.From) {
		keys = append(keys, "each."+j.Each.Name)
	}
	return keys
}

// ParentsFor returns parents as a job sees them, and may modify its argument. Before rules 8, their result output is
// both streams of all their items or members, as far as they were kept, and a path into it reads stderr if stdout is
// empty.
func ParentsFor(j *Job, parents []Parent) []Parent {
	for i := range parents {
		parents[i].mixesOutput = schedule.OrCurrent(j.Rules) < schedule.Rules8
	}
	return parents
}

// Slash says whether the value of a parameter may have a / in the middle of a URL's path, where it
// chooses another route.
type Slash uint8

const (
	SlashDefault Slash = iota // allowed under the rules of release 1.0.0, and refused since
	SlashAllow
	SlashRefuse // the run fails
)

// SlashParams returns the parameters whose values may have a / anywhere in the path of the job's URL, sorted.
func SlashParams(j Job) (names []string) {
	for name, p := range j.AllParams() {
		byRules := p.Slash == SlashDefault && j.Rules == schedule.Rules6
		if p.Slash == SlashAllow || byRules {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// ambiguousPathParams returns the parameters in the middle of the URL's path that may get a /, and do not say
// what follows.
func ambiguousPathParams(j Job) (names []string) {
	if j.ExecutorConfig["url"] == "" {
		return nil
	}
	params := j.AllParams()
	for _, name := range check.SortedKeys(params) {
		p := params[name]
		if p.Slash == SlashDefault && p.mayHaveSlash() && option.IsWithinPath(j.ExecutorConfig, name) {
			names = append(names, name)
		}
	}
	return names
}

func (j Job) checkRules(ClusterConfig) error {
	if j.Rules != 0 && (j.Rules < schedule.Rules6 || j.Rules > schedule.CurrentRules) {
		return check.Valuef("rules", "%d: %s", j.Rules, ExpectedRules)
	}
	return nil
}

// ExpectedRules ends the error about an unknown number of rules.
const ExpectedRules = "expected 8 for the current rules, 7 for those of release 1.1.0, 6 for 1.0.0, or 5 for earlier ones"
