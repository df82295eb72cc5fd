package job

import (
	"cmp"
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

	// subject is what the rules read differently. It stays the same if a parameter is renamed, or a limit gets another
	// number.
	subject string
}

// RuleChanges returns the keys of a job that mean something else under the current rules than under some earlier ones.
func RuleChanges(j Job, rules schedule.Rules) []RuleChange {
	all := slices.Concat(changesOfRules7(j), changesOfRules8(j))
	return slices.DeleteFunc(all, func(c RuleChange) bool { return c.Since <= schedule.OrCurrent(rules) })
}

func changesOfRules7(j Job) (all []RuleChange) {
	for _, name := range ambiguousPathParams(j) {
		all = append(all, RuleChange{
			Key:     "params." + name,
			Since:   schedule.Rules7,
			Now:     "a value with / fails its run, as it is in the middle of the url's path",
			Keep:    "slash: allow",
			subject: "url",
		})
	}
	if len(j.Uses) > 0 && j.Schedule != "" && j.Schedule != "@manually" &&
		j.StartDeadline == 0 && j.ResourceQueue == 0 {
		all = append(all, RuleChange{
			Key:     "uses",
			Since:   schedule.Rules7,
			Now:     "at most 10 due times wait for resources, and further ones are missed",
			Keep:    "a higher resource_queue",
			subject: "uses",
		})
	}
	return all
}

func changesOfRules8(j Job) (all []RuleChange) {
	add := func(c RuleChange) {
		c.Since = schedule.Rules8
		all = append(all, c)
	}
	if CountsWorkingDates(j) {
		add(RuleChange{
			Key:     "schedule",
			Now:     "W counts the working days in the month of the date that a run is for",
			subject: j.Schedule,
		})
	}
	if j.Executor == option.ExecutorKubernetes {
		add(RuleChange{Key: "executor", Now: "kubernetes is built in, and not a plugin", subject: "executor"})
	}
	taking := keysTakingOutput(j)
	for _, key := range check.SortedKeys(taking) {
		add(RuleChange{
			Key:     key,
			Now:     "output is only stdout, is an object if it is from items or several members, and fails the run unless it is whole",
			subject: taking[key],
		})
	}
	for _, key := range keysThatKill(j) {
		add(RuleChange{
			Key:     key,
			Now:     "a member that is cut off kills the attempts that count against this limit",
			subject: key,
		})
	}
	if !j.Each.IsZero() && j.Parallel.N == 0 {
		add(RuleChange{
			Key:     "each",
			Now:     "its items leave a quarter of the slots free",
			Keep:    "parallel: 100%",
			subject: "parallel", // its default
		})
	}
	return all
}

// HasStrictLimits reports whether max_parallel and parallel also hold after an attempt of a job is lost. For that, a
// member that is cut off must kill its exclusive attempts. Before rules 8 they continue, and no longer count.
func HasStrictLimits(j *Job) bool { return schedule.OrCurrent(j.Rules) >= schedule.Rules8 }

// LeavesHeadroom reports whether the items of a job leave some slots to other work. Before rules 8 they take all.
func LeavesHeadroom(j *Job) bool {
	return !j.Each.IsZero() && j.Parallel.N == 0 && schedule.OrCurrent(j.Rules) >= schedule.Rules8
}

// keysThatKill returns the limits of a job to which [HasStrictLimits] makes a difference.
func keysThatKill(j Job) (keys []string) {
	isExclusive := cmp.Or(j.Delivery, defaultDelivery(j.Executor)) == DeliveryExclusive
	if !isExclusive || j.OnLost == OnLostWait || j.Overlap != OverlapAllow {
		return nil
	}
	if j.MaxParallel > 0 {
		keys = append(keys, "max_parallel")
	}
	if j.Parallel.N > 0 {
		keys = append(keys, "parallel")
	}
	return keys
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

// keysTakingOutput returns the keys of a job that take the output of a job that it needs, or a part of it. Each has its
// path, such as output.rows.
func keysTakingOutput(j Job) map[string]string {
	if len(j.Needs) == 0 {
		return nil
	}
	paths := map[string]string{}
	consider := func(key, from string) {
		_, path := inJobs(from, j.neededJobs())
		if name, _, _ := strings.Cut(path, "."); name == outputResult {
			paths[key] = path
		}
	}
	for _, name := range j.Params.Names() {
		consider("params."+name, j.Params[name].path(name))
	}
	if j.listIsResult() {
		consider("each."+j.Each.Name, j.Each.From)
	}
	return paths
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
