package shrink

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// This file removes lines and members.

// concrete replaces random faults by what they did, so that each can be removed separately. This changes what else is
// drawn, so the run may take another course; it is then tried again with a smaller scenario and other seeds.
func (k *shrinker) concrete() {
	before, schedule := k.best, k.found.Schedule
	if len(schedule) == 0 || !slices.ContainsFunc(k.best.Faults, drawn) {
		return
	}
	luck := k.luck
	k.luck = max(luck, patience[1])
	k.try("faults as they struck", []edit{func(s *scenario.Scenario) bool {
		s.Faults = slices.Clone(schedule)
		return true
	}})
	k.luck = luck
	if k.best != before && k.abstract == nil {
		k.abstract = before
	}
}

// drawn reports whether the time or kind of a fault depends on chance or on the run.
func drawn(f scenario.Fault) bool {
	switch f.When.Kind {
	case scenario.At:
		return f.When.Span.Lo != f.When.Span.Hi || f.Verb == scenario.Swarm
	case scenario.Sometimes:
		return false
	}
	return true
}

// less drops whole lines and members.
func (k *shrinker) less() {
	k.removeOf("without faults", len(k.best.Faults), func(s *scenario.Scenario, gone func(int) bool) { s.Faults = keep(s.Faults, gone) })
	k.removeOf("without jobs", len(k.best.Jobs), func(s *scenario.Scenario, gone func(int) bool) { s.Jobs = keep(s.Jobs, gone) })
	k.removeOf("without clients", len(k.best.Clients), func(s *scenario.Scenario, gone func(int) bool) { s.Clients = keep(s.Clients, gone) })
	k.removeOf("without steps", len(k.best.Steps), func(s *scenario.Scenario, gone func(int) bool) { s.Steps = keep(s.Steps, gone) })
	k.fewerMembers()
	k.removeOf("without tags", len(k.best.Tags), func(s *scenario.Scenario, gone func(int) bool) { s.Tags = keep(s.Tags, gone) })
	k.removeOf("without slots", len(k.best.Slots), func(s *scenario.Scenario, gone func(int) bool) { s.Slots = keep(s.Slots, gone) })
	k.removeOf("without expects", len(k.best.Expects), func(s *scenario.Scenario, gone func(int) bool) { s.Expects = keep(s.Expects, gone) })
	k.removeOf("without promises", len(k.best.Promises), func(s *scenario.Scenario, gone func(int) bool) { s.Promises = keep(s.Promises, gone) })
	k.removeOf("without knobs", len(k.best.Knobs), func(s *scenario.Scenario, gone func(int) bool) { s.Knobs = keep(s.Knobs, gone) })
	if len(k.best.MustBreaks) > 0 { // otherwise the waived promises would be judged, and stay broken after the bug is fixed
		k.removeOf("without waivers", len(k.best.Waivers), func(s *scenario.Scenario, gone func(int) bool) { s.Waivers = keep(s.Waivers, gone) })
	}
	k.try("with defaults", settings)
}

// removeOf is remove for callbacks that only need to know which elements are gone.
func (k *shrinker) removeOf(what string, n int, drop func(s *scenario.Scenario, gone func(int) bool)) {
	k.remove(what, n, func(s *scenario.Scenario, gone []bool) { drop(s, func(i int) bool { return gone[i] }) })
}

// keep returns the remaining elements in a new slice.
func keep[T any](all []T, gone func(int) bool) []T {
	var kept []T
	for i, one := range all {
		if !gone(i) {
			kept = append(kept, one)
		}
	}
	return kept
}

// plain is a minimal scenario, used for its defaults.
var plain = func() *scenario.Scenario {
	s, err := scenario.Parse("plain", []byte("members 1 server\nlasts 1s\nclients 1 get\n"))
	if err != nil {
		panic("shrink: the plainest scenario does not parse: " + err.Error())
	}
	return s
}()

// settings are edits that reset a setting to its default.
var settings = []edit{
	func(s *scenario.Scenario) bool { s.Sets = nil; return true },
	func(s *scenario.Scenario) bool { s.Cluster = plain.Cluster; return true },
	func(s *scenario.Scenario) bool { s.Network = plain.Network; return true },
	func(s *scenario.Scenario) bool { s.Zone = plain.Zone; return true },
	func(s *scenario.Scenario) bool { s.Starts = plain.Starts; return true },
	func(s *scenario.Scenario) bool { s.Cluster.LostAfter = 0; return true },
	func(s *scenario.Scenario) bool { s.Cluster.MisfireAfter = 0; return true },
	func(s *scenario.Scenario) bool { s.Cluster.Heartbeat = 0; return true },
	func(s *scenario.Scenario) bool { s.Cluster.MaxClockSkew = 0; return true },
	func(s *scenario.Scenario) bool { s.Cluster.HistoryMaxBytes = 0; return true },
	func(s *scenario.Scenario) bool { s.Cluster.HistoryMaxAge = 0; return true },
	func(s *scenario.Scenario) bool { s.Cluster.RequestsKept = 0; return true },
	func(s *scenario.Scenario) bool { s.Cluster.RequestsMaxAge = 0; return true },
	func(s *scenario.Scenario) bool { s.Cluster.DkronPlacement = false; return true },
	func(s *scenario.Scenario) bool { s.Cluster.Compat = ""; return true },
	func(s *scenario.Scenario) bool { s.Cluster.NotifyWhen = ""; return true },
}

// fewerMembers removes agents and servers, from the end or anywhere.
func (k *shrinker) fewerMembers() {
	servers := k.best.Members.Servers
	k.remove("with fewer agents", k.best.Members.Agents, func(s *scenario.Scenario, gone []bool) {
		dropMembers(s, func(number int) bool { return number > servers && gone[number-servers-1] })
	})
	edits := []edit{downToServers(1), downToServers(3)}
	for number := servers; number > 0; number-- {
		edits = append(edits, withoutServer(number))
	}
	k.try("with fewer servers", edits)
}

func downToServers(n int) edit {
	return func(s *scenario.Scenario) bool {
		servers := s.Members.Servers
		dropMembers(s, func(number int) bool { return n < number && number <= servers })
		return n < servers
	}
}

func withoutServer(n int) edit {
	return func(s *scenario.Scenario) bool {
		if s.Members.Servers == 1 || n > s.Members.Servers {
			return false
		}
		dropMembers(s, func(number int) bool { return number == n })
		return true
	}
}

// dropMembers removes members and renames those after them.
func dropMembers(s *scenario.Scenario, gone func(number int) bool) {
	names, left := map[string]string{}, scenario.Members{}
	for i, name := range s.Members.Names() {
		switch {
		case gone(i + 1):
			continue
		case i < s.Members.Servers:
			left.Servers++
		default:
			left.Agents++
		}
		names[name] = "m" + strconv.Itoa(left.Servers+left.Agents)
	}
	missing := func(name string) bool { return names[name] == "" }
	s.Members = left
	s.Tags = keep(s.Tags, func(i int) bool { return missing(s.Tags[i].Member) })
	s.Slots = keep(s.Slots, func(i int) bool { return missing(s.Slots[i].Member) })
	for i := range s.Tags {
		s.Tags[i].Member = names[s.Tags[i].Member]
	}
	for i := range s.Slots {
		s.Slots[i].Member = names[s.Slots[i].Member]
	}
	for i, f := range s.Faults {
		s.Faults[i].Targets, s.Faults[i].Others = renamed(f.Targets, names), renamed(f.Others, names)
	}
}

// renamed renames targets and removes those that are gone. A fault without targets is invalid and is dropped later.
func renamed(targets []scenario.Target, names map[string]string) []scenario.Target {
	var left []scenario.Target
	for _, t := range targets {
		switch {
		case t.Member() == 0:
			left = append(left, t)
		case names[string(t)] != "":
			left = append(left, scenario.Target(names[string(t)]))
		}
	}
	return left
}

// This file simplifies jobs and clients: fewer options, smaller numbers.

// plainer removes the options of jobs, steps and clients, all at once or one by one.
func (k *shrinker) plainer() {
	var edits []edit
	for i := range k.best.Jobs {
		for _, change := range jobChanges {
			edits = append(edits, func(s *scenario.Scenario) bool { return i < len(s.Jobs) && changed(&s.Jobs[i], change) })
		}
	}
	for i := range k.best.Steps {
		for _, change := range jobChanges {
			edits = append(edits, func(s *scenario.Scenario) bool { return i < len(s.Steps) && changed(&s.Steps[i].Put, change) })
		}
	}
	for i := range k.best.Clients {
		edits = append(edits, clientEdits(i, k.best.Clients[i].Ops)...)
	}
	k.try("plainer", edits)
}

// changed applies a change and reports whether it had an effect.
func changed[T any](thing *T, change func(*T)) bool {
	was := *thing
	change(thing)
	return !reflect.DeepEqual(was, *thing)
}

// jobChanges simplify a job, largest effect first. They do nothing if they do not apply.
var jobChanges = slices.Concat([]func(*scenario.Job){bare, func(j *scenario.Job) { j.Times = 0 }}, jobDrops, jobLowerings)

// bare removes everything except the name and the schedule.
func bare(j *scenario.Job) {
	*j = scenario.Job{Name: j.Name, Times: j.Times, Schedule: j.Schedule, Line: j.Line}
}

// jobDrops reset one option to its default.
var jobDrops = []func(*scenario.Job){
	func(j *scenario.Job) { j.Takes = scenario.Range{} },
	func(j *scenario.Job) { j.Fails, j.FailsFirst = 0, 0 },
	func(j *scenario.Job) { j.Hangs = 0 },
	func(j *scenario.Job) { j.IgnoresTerm = false },
	func(j *scenario.Job) { j.Output = 0 },
	func(j *scenario.Job) { j.Retries = 0 },
	func(j *scenario.Job) { j.Backoff = scenario.Backoff{} },
	func(j *scenario.Job) { j.Backoff.Factor, j.Backoff.Max = 0, 0 },
	func(j *scenario.Job) { j.Backoff.Jitter = 0 },
	func(j *scenario.Job) { j.RetryOn = "" },
	func(j *scenario.Job) { j.RetryAfter = "" },
	func(j *scenario.Job) { j.Overlap = "" },
	func(j *scenario.Job) { j.QueueLimit = 0 },
	func(j *scenario.Job) { j.QueueKeep = "" },
	func(j *scenario.Job) { j.MaxParallel = 0 },
	func(j *scenario.Job) { j.Priority = 0 },
	func(j *scenario.Job) { j.Misfire = "" },
	func(j *scenario.Job) { j.MisfireWindow = 0 },
	func(j *scenario.Job) { j.MisfireMax = 0 },
	func(j *scenario.Job) { j.Timeout = 0 },
	func(j *scenario.Job) { j.Deadline = 0 },
	func(j *scenario.Job) { j.StartDeadline = 0 },
	func(j *scenario.Job) { j.KillGrace = 0 },
	func(j *scenario.Job) { j.Delivery = "" },
	func(j *scenario.Job) { j.OnLost = "" },
	func(j *scenario.Job) { j.On = nil },
	func(j *scenario.Job) { j.Everywhere = false },
	func(j *scenario.Job) { j.Zone = "" },
	func(j *scenario.Job) { j.Gap = "" },
	func(j *scenario.Job) { j.Repeat = "" },
	func(j *scenario.Job) { j.StartsAt = 0 },
	func(j *scenario.Job) { j.Expires = 0 },
	func(j *scenario.Job) { j.Disabled = false },
	func(j *scenario.Job) { j.Ephemeral = false },
	func(j *scenario.Job) { j.History = 0 },
	func(j *scenario.Job) { j.Compat = "" },
	func(j *scenario.Job) { j.NotifyOn = "" },
	func(j *scenario.Job) { j.NotifyBefore = false },
}

// jobLowerings reduce the remaining numbers and slow down the schedule.
var jobLowerings = slices.Concat([]func(*scenario.Job){
	func(j *scenario.Job) { j.On = j.On[:min(len(j.On), 1)] },
	func(j *scenario.Job) { j.Schedule.Needs = j.Schedule.Needs[:min(len(j.Schedule.Needs), 1)] },
	func(j *scenario.Job) { j.Schedule.Needs = j.Schedule.Needs[max(len(j.Schedule.Needs)-1, 0):] },
	func(j *scenario.Job) { j.Takes.Hi = j.Takes.Lo },
	slower(time.Minute), slower(30 * time.Second), slower(10 * time.Second), slower(5 * time.Second),
}, lowered(counts, func(j *scenario.Job, n int) { j.Times = min(j.Times, n) }),
	lowered(counts, func(j *scenario.Job, n int) { j.Retries = min(j.Retries, n) }),
	lowered(counts, func(j *scenario.Job, n int) { j.Output = min(j.Output, n) }),
	lowered(lengths, func(j *scenario.Job, d time.Duration) { j.Takes = atMost(j.Takes, d) }),
	lowered(lengths, func(j *scenario.Job, d time.Duration) { j.Schedule.At = min(j.Schedule.At, d) }),
)

// counts, lengths and chances are the values to try, which look like those a person would choose.
var (
	counts  = []int{1, 2, 3, 5, 10, 20, 50, 100, 200, 500, 1000}
	lengths = []time.Duration{
		time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond, 200 * time.Millisecond, 500 * time.Millisecond,
		time.Second, 2 * time.Second, 3 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 20 * time.Second, 30 * time.Second, 45 * time.Second,
		time.Minute, 90 * time.Second, 2 * time.Minute, 3 * time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour,
	}
	chances = []scenario.Chance{1_000, 10_000, 20_000, 50_000, 100_000, 200_000, 500_000}
)

// lowered returns a change for each value of a list, in order.
func lowered[T, V any](ladder []V, to func(*T, V)) []func(*T) {
	var changes []func(*T)
	for _, rung := range ladder {
		changes = append(changes, func(t *T) { to(t, rung) })
	}
	return changes
}

// atMost limits a range to d.
func atMost(r scenario.Range, d time.Duration) scenario.Range {
	return scenario.Range{Lo: min(r.Lo, d), Hi: min(r.Hi, d)}
}

func slower(every time.Duration) func(*scenario.Job) {
	return func(j *scenario.Job) {
		if j.Schedule.Kind == scenario.Every {
			j.Schedule.Every = max(j.Schedule.Every, every)
		}
	}
}

// rates are the rates to try for clients.
var rates = []scenario.Rate{
	{Count: 1, Per: time.Hour}, {Count: 1, Per: time.Minute}, {Count: 6, Per: time.Minute}, {Count: 1, Per: time.Second},
}

func clientEdits(i int, ops []scenario.Op) []edit {
	at := func(change func(*scenario.Clients)) edit {
		return func(s *scenario.Scenario) bool {
			return i < len(s.Clients) && changed(&s.Clients[i], change)
		}
	}
	edits := []edit{
		at(func(c *scenario.Clients) { c.N = 1 }),
		at(func(c *scenario.Clients) { c.N -= c.N / 2 }),
		at(func(c *scenario.Clients) { c.Timeout = plain.Clients[0].Timeout }),
	}
	for _, op := range ops {
		edits = append(edits, at(func(c *scenario.Clients) {
			if len(c.Ops) > 1 {
				c.Ops = keep(c.Ops, func(n int) bool { return c.Ops[n] == op })
			}
		}))
	}
	for _, r := range rates {
		edits = append(edits, at(func(c *scenario.Clients) {
			if rarer(r, c.Rate) {
				c.Rate = r
			}
		}))
	}
	return append(edits, at(func(c *scenario.Clients) { c.Rate.Count = cmp.Or(c.Rate.Count/2, 1) }))
}

// rarer reports whether a is a lower rate than b.
func rarer(a, b scenario.Rate) bool {
	return time.Duration(a.Count)*b.Per < time.Duration(b.Count)*a.Per
}

// This file weakens faults and reduces randomness.

// quieter weakens the remaining faults and the noise of the network.
func (k *shrinker) quieter() {
	edits := []edit{steady}
	for i, f := range k.best.Faults {
		for _, change := range faultChanges {
			edits = append(edits, faultEdit(i, change))
		}
		for _, t := range f.Targets {
			edits = append(edits, faultEdit(i, func(f *scenario.Fault) { f.Targets = spare(f.Targets, t) }))
		}
		for _, t := range f.Others {
			edits = append(edits, faultEdit(i, func(f *scenario.Fault) { f.Others = spare(f.Others, t) }))
		}
		for _, v := range f.Among {
			edits = append(edits, faultEdit(i, func(f *scenario.Fault) { f.Among = spare(f.Among, v) }))
		}
	}
	for i := range whens(k.best) {
		for _, change := range whenChanges {
			edits = append(edits, func(s *scenario.Scenario) bool {
				all := whens(s)
				return i < len(all) && changed(all[i], change)
			})
		}
	}
	k.try("quieter", edits)
}

func faultEdit(i int, change func(*scenario.Fault)) edit {
	return func(s *scenario.Scenario) bool { return i < len(s.Faults) && changed(&s.Faults[i], change) }
}

// spare returns all elements except one.
func spare[T comparable](all []T, one T) []T {
	if len(all) < 2 {
		return all
	}
	return keep(all, func(i int) bool { return all[i] == one })
}

// faultChanges weaken a fault, largest effect first. They do nothing if they do not apply.
var faultChanges = slices.Concat(
	lowered(lengths, func(f *scenario.Fault, d time.Duration) { f.For = atMost(f.For, d) }),
	lowered(chances, func(f *scenario.Fault, c scenario.Chance) {
		if f.Verb != scenario.Slow { // there a lower speed is worse
			f.Chance = min(f.Chance, c)
		}
	}),
	lowered(lengths, func(f *scenario.Fault, d time.Duration) { f.Amount = atMost(f.Amount, d) }),
	[]func(*scenario.Fault){
		func(f *scenario.Fault) { f.Amount.Lo = f.Amount.Hi },
		func(f *scenario.Fault) { f.Amount.Hi = f.Amount.Lo },
		func(f *scenario.Fault) { f.For.Hi = f.For.Lo },
	},
)

// whenChanges make something happen less often, or at a fixed time.
var whenChanges = []func(*scenario.When){
	once, func(w *scenario.When) { exactly(w, w.Span.Lo) }, func(w *scenario.When) { exactly(w, w.Span.Hi) },
	func(w *scenario.When) {
		if w.Kind == scenario.Upon && w.Nth == 0 {
			w.Nth = 1
		}
	},
	func(w *scenario.When) {
		if w.Kind == scenario.Within || w.Kind == scenario.About {
			w.Every = min(2*w.Every, time.Hour)
		}
	},
}

// once reduces a window to a single time.
func once(w *scenario.When) {
	if w.Kind == scenario.Within || w.Kind == scenario.About {
		*w = scenario.When{Kind: scenario.At, Span: scenario.Exactly(max(w.Span.Lo, time.Second))}
	}
}

func exactly(w *scenario.When, at time.Duration) {
	if w.Kind == scenario.At {
		w.Span = scenario.Exactly(at)
	}
}

// steady replaces a non-default range of latencies by a fixed one.
func steady(s *scenario.Scenario) bool {
	if s.Network == plain.Network {
		return false
	}
	s.Network.Latency.Hi = s.Network.Latency.Lo
	return true
}
