// Package scenario implements the scenario language, which describes a simulated cluster, its clients, the faults and
// the promises that must hold. Parse turns text into a Scenario, Print turns a Scenario into text that parses to an
// equal one, and Check verifies that the parts of a Scenario fit together.
//
// The package does not run anything: it opens no files and draws no random numbers. Cron expressions, time zones and
// the names of knobs and probes are not validated here, but passed on as text with their line numbers. The language is
// documented in scenarios/README.md.
package scenario

import (
	"slices"
	"strconv"
	"time"
)

// Scenario is a parsed scenario. Its parts refer to each other by name or by order, never by pointer. So a shrinker can
// remove any element of any slice, call Check, and run the result. Line is always the line in the file, or 0 for parts
// that come from no file; it has no effect.
type Scenario struct {
	Name  string // the file's name as given to Parse, for errors
	About string // the comment block at the top, without its # signs

	Members Members
	Seeds   Seeds         // 1..1 by default
	Lasts   time.Duration // virtual time from the start to the end
	Starts  time.Time     // the wall clock of the world at its start, in UTC
	Zone    string        // for jobs that name none; not validated here
	Engines Engines
	Sets    []string // the sets it belongs to, such as smoke

	Remotes []Remote
	Tags    []Tag
	Slots   []Slots
	Users   []Users
	Cluster Cluster
	Network Network

	Receivers []Receiver // of incidents

	Definitions []Definition // calendars, named pauses and resources

	Jobs    []Job
	Clients []Clients
	Steps   []Step  // single requests at given times, in the order of the file
	Faults  []Fault // in the order of the file, which matters to the target "it"

	Promises   []Promise   // parameters; promises without an entry are checked too
	Waivers    []Waiver    // promises that are not checked
	Expects    []Expect    // probes that must be reached under at least one seed
	Knobs      []Knob      // rules that are broken on purpose
	MustBreaks []MustBreak // promises that must then break
}

// Members is the size of the cluster. Its members are called m1, m2, …, servers first.
type Members struct {
	Servers int // at least 1
	Agents  int
}

// Names returns the names of the members, servers first.
func (m Members) Names() []string {
	names := make([]string, m.Servers+m.Agents)
	for i := range names {
		names[i] = "m" + strconv.Itoa(i+1)
	}
	return names
}

// Seeds is the range of seeds for a sweep, both ends included. A single run uses First.
type Seeds struct{ First, Last uint64 }

// Tag is one tag of one member.
type Tag struct {
	Member     string
	Key, Value string
	Line       int
}

// Slots is how many attempts a member runs concurrently, like the key slots of its configuration. Members without an
// entry have no limit.
type Slots struct {
	Member    string
	N         int    // at least 1
	Default   bool   // N is the agent's default, which lets other jobs start while one holds all slots
	Resources []Pair // what else the member has
	Line      int
}

// Users are system users that a member runs jobs as, like the key run-as of its configuration. Several entries add up.
type Users struct {
	Member string
	Names  []string
	Line   int
}

// Cluster has the cluster settings that a scenario can change. Zero means the product's default.
type Cluster struct {
	LostAfter       time.Duration
	MisfireAfter    time.Duration
	Heartbeat       time.Duration
	MaxClockSkew    time.Duration
	HistoryMaxBytes int
	HistoryMaxAge   time.Duration
	RequestsKept    int
	RequestsMaxAge  time.Duration
	DkronPlacement  bool   // jobs without a number of members run on all that match
	Compat          Compat // of jobs that name none

	// What the members' receivers are notified of, besides starts and ends; "": the product's default.
	NotifyWhen News

	ArchiveAt          time.Duration // when the archive is set; 0: never
	ArchiveAway        Range         // from when until when all writes to it fail or hang
	ArchiveFileBytes   int           // of the rows that fill a file
	ArchiveOutboxBytes int           // of the rows that may wait
}

// UsesArchive reports whether the cluster gets an archive.
func (s *Scenario) UsesArchive() bool { return s.Cluster.ArchiveAt != 0 }

// News is a kind of notification about a job.
type News string

// The kinds of notifications.
const (
	NewsFailure  News = "failure"
	NewsRecovery News = "recovery"
	NewsMissed   News = "missed"
	NewsSlow     News = "slow"
	NewsAll      News = "all"
)

var news = vocabulary[News]{
	kind:  "notification",
	words: []News{NewsFailure, NewsRecovery, NewsMissed, NewsSlow, NewsAll},
}

// UsesCompat reports whether the cluster, a job, or a job that a step writes has the option compat.
func (s *Scenario) UsesCompat() bool {
	return s.Cluster.Compat != "" || slices.ContainsFunc(s.AllJobs(), func(j Job) bool { return j.Compat != "" })
}

// Network describes the network without faults.
type Network struct {
	Latency Range // of one frame, drawn for each
}

// Clients is a group of clients that each choose randomly among Ops.
type Clients struct {
	N       int           // at least 1
	Ops     []Op          // at least one, none twice
	Rate    Rate          // of each client
	Timeout time.Duration // how long a client waits for an answer
	Line    int
}

// Rate is a number of requests per unit of time.
type Rate struct {
	Count int           // at least 1
	Per   time.Duration // a second, a minute or an hour
}

// Op is a kind of request.
type Op string

// Put writes a whole job, edit changes an existing one, clear deletes its finished executions, pause pauses or resumes
// the cluster's scheduler.
const (
	OpPut    Op = "put"
	OpGet    Op = "get"
	OpRun    Op = "run"
	OpToggle Op = "toggle"
	OpDelete Op = "delete"
	OpCancel Op = "cancel"
	OpList   Op = "list"
	OpPause  Op = "pause"
	OpEdit   Op = "edit"
	OpClear  Op = "clear"
)

var ops = vocabulary[Op]{
	kind:  "request",
	words: []Op{OpPut, OpGet, OpRun, OpToggle, OpDelete, OpCancel, OpList, OpPause, OpEdit, OpClear},
}

// Engine is one way to run a scenario.
type Engine string

// The model runs the product's actors on models of raft, gossip, disk and processes; the sandbox runs the complete
// agent in a virtual machine; live runs real agents on this machine, in real time.
const (
	EngineModel   Engine = "model"
	EngineSandbox Engine = "sandbox"
	EngineLive    Engine = "live"
)

var engines = vocabulary[Engine]{kind: "engine", words: []Engine{EngineModel, EngineSandbox, EngineLive}}

// Engines says which engines may run a scenario. The zero value means all.
type Engines struct {
	Only []Engine // without repetition; empty for all
	Why  string   // the comment on the line, without its # sign; "" without one
	Line int
}

// Include reports whether the engine may run the scenario.
func (e Engines) Include(engine Engine) bool {
	return len(e.Only) == 0 || slices.Contains(e.Only, engine)
}

// String returns them as written in a scenario: model, live; "" for all.
func (e Engines) String() string { return join(e.Only) }

// sets are collections of scenarios that are run together: smoke for every change, faults to cover every fault, soak
// for runs of several hours. retired has the scenarios of bugs whose situation can no longer arise.
var sets = vocabulary[string]{kind: "set", words: []string{"smoke", "faults", "soak", "retired"}}

// Defaults.
const (
	defaultZone    = "UTC"
	defaultTimeout = 5 * time.Second // longer than an election, so that a client survives the loss of a leader
)

var (
	// defaultStarts is a Monday at midnight, far from any DST transition.
	defaultStarts  = time.Date(2026, time.January, 5, 0, 0, 0, 0, time.UTC)
	defaultLatency = Range{Lo: time.Millisecond, Hi: 5 * time.Millisecond} // within one region
	defaultRate    = Rate{Count: 1, Per: time.Second}
)

// blank returns a scenario with all defaults, but without members or length.
func blank(name string) *Scenario {
	return &Scenario{
		Name:    name,
		Seeds:   Seeds{First: 1, Last: 1},
		Starts:  defaultStarts,
		Zone:    defaultZone,
		Network: Network{Latency: defaultLatency},
	}
}

// Clone returns a copy whose slices can be cut, reordered and written to without affecting s. Slices inside an element
// (the ops of clients, the targets of a fault, the parents of a job) are shared: replace them instead of
// writing into them.
func (s *Scenario) Clone() *Scenario {
	c := *s
	c.Engines.Only = slices.Clone(s.Engines.Only)
	c.Sets = slices.Clone(s.Sets)
	c.Remotes = slices.Clone(s.Remotes)
	c.Tags = slices.Clone(s.Tags)
	c.Slots = slices.Clone(s.Slots)
	c.Users = slices.Clone(s.Users)
	c.Receivers = slices.Clone(s.Receivers)
	c.Definitions = slices.Clone(s.Definitions)
	c.Jobs = slices.Clone(s.Jobs)
	c.Clients = slices.Clone(s.Clients)
	c.Steps = slices.Clone(s.Steps)
	c.Faults = slices.Clone(s.Faults)
	c.Promises = slices.Clone(s.Promises)
	c.Waivers = slices.Clone(s.Waivers)
	c.Expects = slices.Clone(s.Expects)
	c.Knobs = slices.Clone(s.Knobs)
	c.MustBreaks = slices.Clone(s.MustBreaks)
	return &c
}

// The strengths of faults that a scheduler can survive, the simplest first.
var (
	chances = []Chance{10_000, 1_000, 50_000, 200_000}
	drifts  = []Chance{100, 20, 500, 1_000}
	skews   = []time.Duration{time.Second, 100 * time.Millisecond, 10 * time.Second, 2 * time.Hour}
	paces   = []time.Duration{time.Millisecond, 200 * time.Microsecond, 3 * time.Millisecond, 10 * time.Millisecond}
	delays  = []time.Duration{50 * time.Millisecond, 5 * time.Millisecond, 300 * time.Millisecond, time.Second}
)

// Strengthen chooses the strength of a fault, if it has one. pick returns a number below n; 0 is the simplest
// choice.
func Strengthen(f *Fault, pick func(n int) int) {
	amount := func(among []time.Duration) {
		most := among[pick(len(among))]
		f.Amount = Range{Lo: most / 10, Hi: most}
	}
	switch f.Verb {
	case Drop, Duplicate, Corrupt, DiskError, DiskRot:
		f.Chance = chances[pick(len(chances))]
	case Drift:
		f.Chance, f.Way = drifts[pick(len(drifts))], []Way{Faster, Slower}[pick(2)]
	case Skew, Jump:
		amount(skews)
		f.Way = []Way{Ahead, Behind}[pick(2)]
	case Slow:
		amount(paces)
	case Delay, DiskSlow:
		amount(delays)
	}
}
