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

// Some releases have changed what a key of a job means. A stored job keeps its meaning through its rules number: 6 for
// the semantics of release 1.0.0, 7 for 1.1.0, and 8 for later releases. This file lists the differences between those
// rules. legacy.go covers the releases before 1.0.0.

// RuleChange is a key of a job whose meaning a release has changed.
type RuleChange struct {
	Key   string         // the key's path in a definition, such as params.repo
	Since schedule.Rules // the first rules with the new meaning
	Now   string         // a clause that says what the new meaning is
	Keep  string         // what to write to keep the former meaning; "" if only the former rules number keeps it

	// subject identifies the affected setting when two versions of a job are compared. Unlike Key, it survives the
	// renaming of a parameter. It also stays the same when a limit gets another value.
	subject string
}

// RuleChanges returns the keys of j whose meaning differs between the given rules and the current rules.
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
			subject: "parallel", // what has changed is the default of the "parallel" key
		})
	}
	return all
}

// HasStrictLimits reports whether the job's limits "max_parallel" and "parallel" hold even when an attempt is lost. A
// member that is cut off from the leader must then kill the job's exclusive attempts. Under rules before 8 (release
// 1.2.0), such attempts keep running, and no longer count against the limits.
func HasStrictLimits(j *Job) bool { return schedule.OrCurrent(j.Rules) >= schedule.Rules8 }

// LeavesHeadroom reports whether the job's items must leave some slots free for other work. That applies to a job with
// "each" but no "parallel" limit. Under rules before 8 (release 1.2.0), items may take all slots.
func LeavesHeadroom(j *Job) bool {
	return !j.Each.IsZero() && j.Parallel.N == 0 && schedule.OrCurrent(j.Rules) >= schedule.Rules8
}

// keysThatKill returns which of the keys "max_parallel" and "parallel" would, under the current rules, be the reason
// that a member kills j's attempts when it is cut off from the leader. See [HasStrictLimits].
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

// KeepsRules reports whether j has the rules of an earlier release, and would behave differently under the current
// rules.
func KeepsRules(j Job) bool {
	return schedule.OrCurrent(j.Rules) < schedule.CurrentRules && len(RuleChanges(j, j.Rules)) > 0
}

// CountsWorkingDates reports whether j's schedule counts working days (W) in a way that releases interpret differently,
// so that j's due times may depend on its rules number.
func CountsWorkingDates(j Job) bool {
	return j.ForDate != schedule.ForSame && schedule.DependsOnRules(j.ScheduleSpec(ClusterConfig{}, time.Time{}))
}

// Replacing returns the value of j.Former for an edit that replaces the stored job by j at the given time. If the edit
// changes the rules by which working days are counted, the result says until which month the former rules still apply,
// so that no month's run is lost or repeated.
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

// FirstMove compares the due times of a and b, which have the same schedule but different rules numbers, over the next
// year. At the first difference, it returns the date on which a is due and the date on which b is due. The boolean is
// false if there is no difference, or if one of the jobs is never due again.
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

// keysTakingOutput finds the parameters and the item list of j that take their value from the output of an upstream
// job. The result maps each such key to the part of the output that it reads, such as "params.count" to "output.rows".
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

// ParentsFor marks in place how j reads the output of its parent jobs, and returns the slice. Under rules before 8
// (release 1.2.0), the result named "output" is the stored stdout and stderr of all items or members of a parent. A
// path such as "output.rows" then reads stderr if stdout is empty.
func ParentsFor(j *Job, parents []Parent) []Parent {
	for i := range parents {
		parents[i].mixesOutput = schedule.OrCurrent(j.Rules) < schedule.Rules8
	}
	return parents
}

// Slash says whether a parameter's value may contain a "/" when it is inserted in the middle of a URL's path. Such a
// value could send the request to another route of the server.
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

// ambiguousPathParams returns the parameters that are inserted in the middle of the URL's path, may contain a "/", and
// do not set the "slash" key to allow or refuse such a value.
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

// ExpectedRules is the end of the error message for an invalid value of a job's "rules" key.
const ExpectedRules = "expected 8 for the current rules, 7 for those of release 1.1.0, 6 for 1.0.0, or 5 for earlier ones"
