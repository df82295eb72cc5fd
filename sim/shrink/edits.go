package shrink

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// The edits below remove lines and members.

// pinFaults replaces random faults by the concrete ones they caused, so that each can be removed separately. This
// changes other random draws, so the run may take another course; it is then retried with a smaller scenario
// and other seeds.
func (k *shrinker) pinFaults() {
	before, schedule := k.best, k.found.Schedule
	if len(schedule) == 0 || !slices.ContainsFunc(k.best.Faults, isRandom) {
		return
	}
	extraSeeds := k.extraSeeds
	k.extraSeeds = max(extraSeeds, seedLevels[1])
	k.try("concrete faults", []edit{func(s *scenario.Scenario) bool {
		s.Faults = slices.Clone(schedule)
		return true
	}})
	k.extraSeeds = extraSeeds
	if k.best != before && k.beforeConcrete == nil {
		k.beforeConcrete = before
	}
}

// isRandom reports whether the time, kind or aim of a fault depends on chance or on the run.
func isRandom(f scenario.Fault) bool {
	switch f.When.Kind {
	case scenario.At:
		return f.When.Span.Lo != f.When.Span.Hi || f.Verb == scenario.Swarm ||
			slices.ContainsFunc(slices.Concat(f.Targets, f.Others), scenario.Target.Aimed)
	case scenario.Sometimes:
		return false
	}
	return true
}

// removeLines drops whole lines and members.
func (k *shrinker) removeLines() {
	k.removeOf("with fewer faults", len(k.best.Faults), func(s *scenario.Scenario, gone func(int) bool) {
		s.Faults = remaining(s.Faults, gone)
	})
	k.removeOf("with fewer jobs", len(k.best.Jobs), func(s *scenario.Scenario, gone func(int) bool) {
		s.Jobs = remaining(s.Jobs, gone)
	})
	k.removeOf("with fewer clients", len(k.best.Clients), func(s *scenario.Scenario, gone func(int) bool) {
		s.Clients = remaining(s.Clients, gone)
	})
	k.removeOf("with fewer steps", len(k.best.Steps), func(s *scenario.Scenario, gone func(int) bool) {
		s.Steps = remaining(s.Steps, gone)
	})
	k.removeOf("with fewer definitions", len(k.best.Definitions), func(s *scenario.Scenario, gone func(int) bool) {
		s.Definitions = remaining(s.Definitions, gone)
	})
	k.fewerMembers()
	k.removeOf("with fewer remote workers", len(k.best.Remotes), func(s *scenario.Scenario, gone func(int) bool) {
		s.Remotes = remaining(s.Remotes, gone)
	})
	k.removeOf("with fewer tags", len(k.best.Tags), func(s *scenario.Scenario, gone func(int) bool) {
		s.Tags = remaining(s.Tags, gone)
	})
	k.removeOf("with fewer slots", len(k.best.Slots), func(s *scenario.Scenario, gone func(int) bool) {
		s.Slots = remaining(s.Slots, gone)
	})
	k.removeOf("with fewer users", len(k.best.Users), func(s *scenario.Scenario, gone func(int) bool) {
		s.Users = remaining(s.Users, gone)
	})
	k.removeOf("with fewer receivers", len(k.best.Receivers), func(s *scenario.Scenario, gone func(int) bool) {
		s.Receivers = remaining(s.Receivers, gone)
	})
	k.removeOf("with fewer expects", len(k.best.Expects), func(s *scenario.Scenario, gone func(int) bool) {
		s.Expects = remaining(s.Expects, gone)
	})
	k.removeOf("with fewer promises", len(k.best.Promises), func(s *scenario.Scenario, gone func(int) bool) {
		s.Promises = remaining(s.Promises, gone)
	})
	k.removeOf("with fewer knobs", len(k.best.Knobs), func(s *scenario.Scenario, gone func(int) bool) {
		s.Knobs = remaining(s.Knobs, gone)
	})
	if len(k.best.MustBreaks) > 0 {
		// Without must-break, the waived promises would be checked, and stay broken after the bug is fixed.
		k.removeOf("with fewer waivers", len(k.best.Waivers), func(s *scenario.Scenario, gone func(int) bool) {
			s.Waivers = remaining(s.Waivers, gone)
		})
	}
	k.try("with defaults", settings)
}

// removeOf is remove for callbacks that only need to know which elements are gone.
func (k *shrinker) removeOf(what string, n int, drop func(s *scenario.Scenario, gone func(int) bool)) {
	k.remove(what, n, func(s *scenario.Scenario, gone []bool) { drop(s, func(i int) bool { return gone[i] }) })
}

// remaining returns the remaining elements in a new slice.
func remaining[T any](all []T, gone func(int) bool) []T {
	var kept []T
	for i, one := range all {
		if !gone(i) {
			kept = append(kept, one)
		}
	}
	return kept
}

// defaults is a minimal scenario, used for its defaults.
var defaults = func() *scenario.Scenario {
	s, err := scenario.Parse("plain", []byte("members 1 server\nlasts 1s\nclients 1 get\n"))
	if err != nil {
		panic("shrink: the plainest scenario does not parse: " + err.Error())
	}
	return s
}()

// settings are edits that reset a setting to its default.
var settings = append([]edit{
	func(s *scenario.Scenario) bool { s.Sets = nil; return true },
	func(s *scenario.Scenario) bool { s.Cluster = defaults.Cluster; return true },
	func(s *scenario.Scenario) bool { s.Network = defaults.Network; return true },
	func(s *scenario.Scenario) bool { s.Zone = defaults.Zone; return true },
	func(s *scenario.Scenario) bool { s.Starts = defaults.Starts; return true },
}, clusterResets()...)

func clusterResets() (edits []edit) {
	for _, reset := range resets[scenario.Cluster]() {
		edits = append(edits, func(s *scenario.Scenario) bool { return changed(&s.Cluster, reset) })
	}
	return edits
}

// resets returns a change for each field of the struct T, other than the named ones, that sets it to zero.
func resets[T any](except ...string) (changes []func(*T)) {
	for i, f := range reflect.VisibleFields(reflect.TypeFor[T]()) {
		if !slices.Contains(except, f.Name) {
			changes = append(changes, func(t *T) { reflect.ValueOf(t).Elem().Field(i).SetZero() })
		}
	}
	return changes
}

// fewerMembers removes agents and servers, from the end or anywhere.
func (k *shrinker) fewerMembers() {
	servers := k.best.Members.Servers
	k.remove("with fewer workers", k.best.Members.Agents, func(s *scenario.Scenario, gone []bool) {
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
	s.Tags = remaining(s.Tags, func(i int) bool { return missing(s.Tags[i].Member) })
	s.Slots = remaining(s.Slots, func(i int) bool { return missing(s.Slots[i].Member) })
	s.Users = remaining(s.Users, func(i int) bool { return missing(s.Users[i].Member) })
	s.Remotes = remaining(s.Remotes, func(i int) bool { return missing(s.Remotes[i].Member) })
	for i := range s.Remotes {
		s.Remotes[i].Member = names[s.Remotes[i].Member]
	}
	for i := range s.Users {
		s.Users[i].Member = names[s.Users[i].Member]
	}
	for i := range s.Tags {
		s.Tags[i].Member = names[s.Tags[i].Member]
	}
	for i := range s.Slots {
		s.Slots[i].Member = names[s.Slots[i].Member]
	}
	for i, st := range s.Steps {
		s.Steps[i].On = renamed(st.On, names)
	}
	for i, f := range s.Faults {
		s.Faults[i].Targets, s.Faults[i].Others = renamed(f.Targets, names), renamed(f.Others, names)
	}
}

// renamed renames targets and removes those that are gone. A fault without targets is invalid and is dropped later.
func renamed[T ~string](targets []T, names map[string]string) []T {
	var left []T
	for _, t := range targets {
		switch {
		case scenario.Target(t).Member() == 0:
			left = append(left, t)
		case names[string(t)] != "":
			left = append(left, T(names[string(t)]))
		}
	}
	return left
}

// The edits below simplify jobs and clients: fewer options, smaller numbers.

// simplifyOptions removes the options of jobs, steps, definitions and clients, all together or one by one.
func (k *shrinker) simplifyOptions() {
	edits := slices.Concat(
		editsOf(k.best, func(s *scenario.Scenario) []scenario.Job { return s.Jobs }, jobChanges),
		editsOf(k.best, func(s *scenario.Scenario) []scenario.Step { return s.Steps }, stepChanges),
		editsOf(k.best, func(s *scenario.Scenario) []scenario.Definition { return s.Definitions }, definitionChanges),
	)
	for i, f := range k.best.Faults {
		for _, topic := range f.Topics {
			edits = append(edits, withoutTopic(i, topic))
		}
	}
	for i := range k.best.Clients {
		edits = append(edits, clientEdits(i, k.best.Clients[i].Ops)...)
	}
	k.try("simpler options", edits)
}

// withoutTopic removes a topic from a lie that has others.
func withoutTopic(fault int, topic scenario.Topic) edit {
	return func(s *scenario.Scenario) bool {
		had := s.Faults[fault].Topics
		s.Faults[fault].Topics = remaining(had, func(i int) bool { return had[i] == topic })
		return len(had) > 1 && slices.Contains(had, topic)
	}
}

// editsOf returns an edit for each change of each element of a list in best.
func editsOf[T any](best *scenario.Scenario, list func(*scenario.Scenario) []T, changes []func(*T)) (edits []edit) {
	for i := range list(best) {
		for _, change := range changes {
			edits = append(edits, func(s *scenario.Scenario) bool {
				if i >= len(list(s)) {
					return false
				}
				return changed(&list(s)[i], change)
			})
		}
	}
	return edits
}

// within turns changes of a part into changes of the whole.
func within[T, P any](part func(*T) *P, changes []func(*P)) (whole []func(*T)) {
	for _, change := range changes {
		whole = append(whole, func(t *T) { change(part(t)) })
	}
	return whole
}

// stepChanges and definitionChanges remove one option each.
var (
	stepChanges = slices.Concat(
		within(func(s *scenario.Step) *scenario.Job { return &s.Put }, jobChanges),
		within(func(s *scenario.Step) *scenario.Definition { return &s.Definition }, definitionChanges),
		within(
			func(s *scenario.Step) *scenario.Backfill { return &s.Backfill },
			resets[scenario.Backfill]("Jobs", "From", "To"),
		),
		resets[scenario.Step]("When", "Verb", "Job", "Put", "Line", "Definition", "Backfill", "Source",
			"Name", "Batch", "Cluster"),
		[]func(*scenario.Step){
			func(s *scenario.Step) { s.Batch = s.Batch[min(len(s.Batch)/2, 1):] },
			func(s *scenario.Step) { s.Batch = s.Batch[:(len(s.Batch)+1)/2] },
			func(s *scenario.Step) { s.On = first(s.On) },
			func(s *scenario.Step) { s.Backfill.From = s.Backfill.To },
			func(s *scenario.Step) { s.Backfill.Jobs = first(s.Backfill.Jobs) },
		},
	)
	definitionChanges = append(resets[scenario.Definition]("Kind", "Name", "Dates", "Line"),
		func(d *scenario.Definition) { d.Dates = first(d.Dates) })
)

// first returns the first element, if there is one.
func first[T any](all []T) []T { return all[:min(len(all), 1)] }

// changed applies a change and reports whether it had an effect.
func changed[T any](thing *T, change func(*T)) bool {
	was := *thing
	change(thing)
	return !reflect.DeepEqual(was, *thing)
}

// jobChanges simplify a job, largest effect first. They do nothing if they do not apply.
var jobChanges = slices.Concat(
	[]func(*scenario.Job){stripOptions, func(j *scenario.Job) { j.Times = 0 }}, jobDrops, jobLowerings,
)

// stripOptions removes everything except the name and the schedule.
func stripOptions(j *scenario.Job) {
	*j = scenario.Job{Name: j.Name, Times: j.Times, Schedule: j.Schedule, Line: j.Line}
}

// jobDrops reset one option to its default.
var jobDrops = append(resets[scenario.Job]("Name", "Times", "Schedule", "Line"),
	func(j *scenario.Job) {
		j.Backoff.Factor = 0
		j.Backoff.Max = 0
	},
	func(j *scenario.Job) { j.Backoff.Jitter = 0 },
	func(j *scenario.Job) { j.Days.Instead = "" },
	func(j *scenario.Job) { j.Lists.Malformed = 0 },
)

// jobLowerings reduce the remaining numbers and slow down the schedule.
var jobLowerings = slices.Concat([]func(*scenario.Job){
	func(j *scenario.Job) { j.On = first(j.On) },
	func(j *scenario.Job) { j.Params = first(j.Params) },
	func(j *scenario.Job) { j.Uses = first(j.Uses) },
	func(j *scenario.Job) { j.WaitsFor = first(j.WaitsFor) },
	func(j *scenario.Job) { j.Schedule.Needs = first(j.Schedule.Needs) },
	func(j *scenario.Job) { j.Schedule.Needs = j.Schedule.Needs[max(len(j.Schedule.Needs)-1, 0):] },
	func(j *scenario.Job) { j.Takes.Hi = j.Takes.Lo },
	slower(time.Minute), slower(30 * time.Second), slower(10 * time.Second), slower(5 * time.Second),
}, lowered(counts, func(j *scenario.Job, n int) { j.Times = min(j.Times, n) }),
	lowered(counts, func(j *scenario.Job, n int) {
		j.Each.Shards = min(j.Each.Shards, n)
		j.Each.Items = j.Each.Items[:min(len(j.Each.Items), n)]
	}),
	lowered(counts, func(j *scenario.Job, n int) { j.Retries = min(j.Retries, n) }),
	lowered(counts, func(j *scenario.Job, n int) { j.Output = min(j.Output, n) }),
	lowered(lengths, func(j *scenario.Job, d time.Duration) { j.Takes = atMost(j.Takes, d) }),
	lowered(lengths, func(j *scenario.Job, d time.Duration) { j.Schedule.At = min(j.Schedule.At, d) }),
)

// counts, lengths and chances are the round values to try.
var (
	counts  = []int{1, 2, 3, 5, 10, 20, 50, 100, 200, 500, 1000}
	lengths = []time.Duration{
		time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond, 200 * time.Millisecond, 500 * time.Millisecond,
		time.Second, 2 * time.Second, 3 * time.Second, 5 * time.Second, 10 * time.Second,
		15 * time.Second, 20 * time.Second, 30 * time.Second, 45 * time.Second,
		time.Minute, 90 * time.Second, 2 * time.Minute, 3 * time.Minute,
		5 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour,
	}
	chances = []scenario.Chance{1_000, 10_000, 20_000, 50_000, 100_000, 200_000, 500_000}
)

// lowered returns a change for each value of a list, in order.
func lowered[T, V any](values []V, to func(*T, V)) []func(*T) {
	var changes []func(*T)
	for _, value := range values {
		changes = append(changes, func(t *T) { to(t, value) })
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
	{Count: 1, Per: time.Hour},
	{Count: 1, Per: time.Minute},
	{Count: 6, Per: time.Minute},
	{Count: 1, Per: time.Second},
}

func clientEdits(i int, ops []scenario.Op) []edit {
	at := func(change func(*scenario.Clients)) edit {
		return func(s *scenario.Scenario) bool {
			if i >= len(s.Clients) {
				return false
			}
			return changed(&s.Clients[i], change)
		}
	}
	edits := []edit{
		at(func(c *scenario.Clients) { c.N = 1 }),
		at(func(c *scenario.Clients) { c.N -= c.N / 2 }),
		at(func(c *scenario.Clients) { c.Timeout = defaults.Clients[0].Timeout }),
	}
	for _, op := range ops {
		edits = append(edits, at(func(c *scenario.Clients) {
			if len(c.Ops) > 1 {
				c.Ops = remaining(c.Ops, func(n int) bool { return c.Ops[n] == op })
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

// The edits below weaken faults and reduce randomness.

// weakenFaults weakens the remaining faults and the noise of the network.
func (k *shrinker) weakenFaults() {
	edits := []edit{fixLatency}
	for i, f := range k.best.Faults {
		for _, change := range faultChanges {
			edits = append(edits, faultEdit(i, change))
		}
		for _, t := range f.Targets {
			edits = append(edits, faultEdit(i, func(f *scenario.Fault) { f.Targets = allBut(f.Targets, t) }))
		}
		for _, t := range f.Others {
			edits = append(edits, faultEdit(i, func(f *scenario.Fault) { f.Others = allBut(f.Others, t) }))
		}
		for _, v := range f.Among {
			edits = append(edits, faultEdit(i, func(f *scenario.Fault) { f.Among = allBut(f.Among, v) }))
		}
	}
	for i := range whens(k.best) {
		for _, change := range whenChanges {
			edits = append(edits, func(s *scenario.Scenario) bool {
				all := whens(s)
				if i >= len(all) {
					return false
				}
				return changed(all[i], change)
			})
		}
	}
	k.try("weaker faults", edits)
}

func faultEdit(i int, change func(*scenario.Fault)) edit {
	return func(s *scenario.Scenario) bool {
		if i >= len(s.Faults) {
			return false
		}
		return changed(&s.Faults[i], change)
	}
}

// allBut returns all elements except one.
func allBut[T comparable](all []T, one T) []T {
	if len(all) < 2 {
		return all
	}
	return remaining(all, func(i int) bool { return all[i] == one })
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
		func(f *scenario.Fault) { f.RunMissed = false },
		func(f *scenario.Fault) { f.KeepWorkers = false },
	},
)

// whenChanges make something happen less often, or at a fixed time.
var whenChanges = []func(*scenario.When){
	once, func(w *scenario.When) { exactly(w, w.Span.Lo) }, func(w *scenario.When) { exactly(w, w.Span.Hi) },
	func(w *scenario.When) { w.Delay = 0 },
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

// fixLatency replaces a non-default range of latencies by a fixed one.
func fixLatency(s *scenario.Scenario) bool {
	if s.Network == defaults.Network {
		return false
	}
	s.Network.Latency.Hi = s.Network.Latency.Lo
	return true
}
