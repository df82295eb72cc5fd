package scenario

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// When says at which times something happens.
type When struct {
	Kind WhenKind

	// At: the time is drawn from it. Within: the window. About and Sometimes: the window, open-ended if Hi is 0.
	Span Range

	Every time.Duration // Within: exact, from the start of the window. About: on average
	Event Event         // Upon
	Job   string        // Upon: only events of this job, or of this family; "" for any
	Nth   int           // Upon: only the Nth such event, from 1; 0 for each
	Delay time.Duration // Upon: how long after the event
}

// WhenKind is a way of giving times.
type WhenKind string

// The ways of giving times.
const (
	At        WhenKind = "at"        // once
	Within    WhenKind = "within"    // repeatedly in a window
	About     WhenKind = "about"     // at random times
	Sometimes WhenKind = "sometimes" // all the time, by chance: drop, duplicate, delay and corrupt
	Upon      WhenKind = "upon"      // with an event of the trace
)

// Event is a kind of event in the trace that triggers a fault or a step. That happens right after the event, before any
// message that the event caused is delivered.
type Event string

// The events.
const (
	Firing       Event = "firing"       // a due time became an execution
	Assigning    Event = "assigning"    // an attempt was assigned to a member
	Starting     Event = "starting"     // the process of an attempt started
	Finishing    Event = "finishing"    // the process of an attempt ended
	Losing       Event = "losing"       // an attempt was declared lost
	Electing     Event = "electing"     // a server became a candidate
	Committing   Event = "committing"   // a leader advanced its commit index
	Snapshotting Event = "snapshotting" // a server began a snapshot
	Leading      Event = "leading"      // a server became the leader
	Restarting   Event = "restarting"   // an agent started, not for the first time

	// A member's lease was granted or renewed. The event is about each job that has a process there.
	Leasing Event = "leasing"
)

// jobEvents concern a job, the others only a member.
var (
	jobEvents = []Event{Firing, Assigning, Starting, Finishing, Losing, Leasing}
	events    = vocabulary[Event]{
		kind:  "event",
		words: append(slices.Clip(slices.Clone(jobEvents)), Electing, Committing, Snapshotting, Leading, Restarting),
	}
)

// Fault is one fault and its time. A line that drops, duplicates and delays yields several.
type Fault struct {
	When When
	Verb Verb

	// The members it hits; for partition, clog and narrow the first side, or any-link; for heal core the members to
	// heal, empty for random ones.
	Targets []Target

	Cut    Cut      // for partition, clog and narrow, unless with any-link
	Others []Target // for partition, clog and narrow: the other side

	// For drop, duplicate, corrupt and disk-error: the probability for each frame or sync; for drift: the error of the
	// clock; for slow, in place of Amount: the speed of the machine; for heal core: the share of seeds that heal only a
	// core, 0 for all.
	Chance Chance

	Amount Range   // for delay, slow and disk-slow: the added time; for skew and jump: the offset
	Way    Way     // for skew and jump: ahead or behind; for drift: fast or slow
	Among  []Verb  // for swarm: the faults to choose from; empty for all but upgrade and those of remote workers
	Topics []Topic // for lie; empty: the seed chooses some
	For    Range   // duration; zero: until something ends it
	Core   bool    // for heal: only a majority is healed, the rest stays broken
	Line   int

	RunMissed   bool // for restore and rebuild: what may have run since the snapshot runs, and is not held
	KeepWorkers bool // for rebuild: only the servers are lost
}

// does reports whether f has a verb, or is a swarm that lists it.
func (f Fault) does(v Verb) bool { return f.Verb == v || slices.Contains(f.Among, v) }

// Cut is the direction in which a partition or clog works.
type Cut string

// The cuts.
const (
	CutBoth   Cut = "|" // both ways
	CutOneWay Cut = ">" // from the first side to the second
)

// Target is a member's name or one of the words below, which are resolved each time the fault is injected.
type Target string

// The targets that are not names. They only match members that the fault can affect: crash any takes one that is
// running, restart any one that is not.
const (
	Leader   Target = "leader"   // the current leader, if any
	Follower Target = "follower" // a random server that does not lead
	Any      Target = "any"      // a random member
	AServer  Target = "server"   // a random server
	AnAgent  Target = "agent"    // a random worker
	ARemote  Target = "remote"   // a random remote worker
	Minority Target = "minority" // random servers, fewer than half
	Majority Target = "majority" // random servers, more than half
	All      Target = "all"      // every member
	It       Target = "it"       // the members last hit by the fault above
	Rest     Target = "rest"     // all members that are not on the other side
	AnyLink  Target = "any-link" // the link between two random members, both ways

	Runner     Target = "runner"      // a random member on which a job has a process; see also [RunnerOf]
	ThatMember Target = "that-member" // the member that the line's event is about
)

var targets = vocabulary[Target]{
	kind: "target",
	words: []Target{
		Leader, Follower, Any, AServer, aWorker, ARemote, Minority, Majority, All, It, Rest, AnyLink,
		Runner, ThatMember,
	},
}

// aWorker is the usual spelling of AnAgent in a file.
const aWorker = "worker"

const runnerOf = "runner of "

// RunnerOf returns the target for a random member on which a job, or one of a family, has a process.
func RunnerOf(job string) Target { return Target(runnerOf + job) }

// Runs returns the job or family whose runner t is, "" for any job. ok is false if t is another kind of target.
func (t Target) Runs() (job string, ok bool) {
	if job, found := strings.CutPrefix(string(t), runnerOf); found {
		return job, true
	}
	return "", t == Runner
}

// Aimed reports whether t depends on what jobs or events do: it is a runner, or ThatMember.
func (t Target) Aimed() bool {
	_, runs := t.Runs()
	return runs || t == ThatMember
}

// Member returns the number of the member that t names, from 1, or 0 if t is one of the words.
func (t Target) Member() int { return memberNumber(string(t)) }

// memberNumber returns 12 for m12, or 0 if name cannot be that of a member.
func memberNumber(name string) int {
	digits, found := strings.CutPrefix(name, "m")
	n, err := strconv.ParseUint(digits, 10, 16)
	if !found || err != nil || digits[0] == '0' || n > maxMembers {
		return 0
	}
	return int(n)
}

// Verb is what a fault does.
type Verb string

// The verbs.
const (
	Crash     Verb = "crash"
	Restart   Verb = "restart"
	Pause     Verb = "pause"
	Resume    Verb = "resume"
	PowerLoss Verb = "power-loss"
	Partition Verb = "partition"
	Clog      Verb = "clog"
	Drop      Verb = "drop"
	Duplicate Verb = "duplicate"
	Delay     Verb = "delay"
	Heal      Verb = "heal"

	Corrupt Verb = "corrupt" // a bit flips, or a frame comes from another cluster
	Skew    Verb = "skew"    // the wall clock is off until the fault ends
	Drift   Verb = "drift"   // both clocks run too fast or too slow until the fault ends
	Jump    Verb = "jump"    // the wall clock is set and stays wrong; "for" sets it back

	// The agent takes this long for each message, timer and frame, or the whole machine runs at this speed.
	Slow Verb = "slow"

	DiskFull       Verb = "disk-full"       // all writes fail
	DiskSlow       Verb = "disk-slow"       // each sync takes this long
	DiskError      Verb = "disk-error"      // each sync fails with this probability
	DiskRot        Verb = "disk-rot"        // each record that is read has a wrong bit with this probability
	Tear           Verb = "tear"            // the power fails during the next write and leaves half a record
	Leave          Verb = "leave"           // the agent leaves the cluster and exits; after "for" it joins again
	Rejoin         Verb = "join"            // an agent that is not running starts
	TransferLeader Verb = "transfer-leader" // the leader hands over to a follower
	RollingRestart Verb = "rolling-restart" // the members restart one after the other, followers first
	Upgrade        Verb = "upgrade"         // the agent stops, and another build of this release starts
	Namesake       Verb = "namesake"        // another machine starts an agent under the member's name

	// The members restart one after the other, followers first, with a new cluster secret.
	Rekey Verb = "rekey"

	OutOfMemory Verb = "out-of-memory" // the kernel kills a job's process, or else the agent
	Narrow      Verb = "narrow"        // only small frames pass between the two sides
	Swarm       Verb = "swarm"         // one of a random subset of all faults, with a random strength

	DiskHang   Verb = "disk-hang"   // no sync returns until the fault ends
	StartsHang Verb = "starts-hang" // the supervisor neither carries out nor answers a start
	StartsFail Verb = "starts-fail" // the machine can start no process, as if it were out of file descriptors

	DropLinks Verb = "drop-links" // a NAT forgets the connections of a remote worker, and tells neither end

	// An admin removes a remote worker; after "for" an empty machine is admitted under its name.
	Remove Verb = "remove"

	Lie Verb = "lie" // a remote worker sends well-formed messages that are false

	Clone Verb = "clone" // another machine starts an agent on a copy of a remote worker's data directory
	Drain Verb = "drain" // an admin drains a remote worker, even one that is away

	Restore Verb = "restore" // the latest saved snapshot replaces the state of the living cluster
	Rebuild Verb = "rebuild" // all machines are lost; after "for" a new cluster starts, and gets that snapshot

	Diverge Verb = "diverge" // the state of a server gets a record that is not in the log
)

// Way is the direction in which a clock is wrong.
type Way string

// The ways.
const (
	Ahead  Way = "ahead"
	Behind Way = "behind"
	Faster Way = "fast"
	Slower Way = "slow"
)

// A clock can show the wrong time, or run at the wrong speed.
var (
	offsets = vocabulary[Way]{kind: "direction", words: []Way{Ahead, Behind}}
	rates   = vocabulary[Way]{kind: "direction", words: []Way{Faster, Slower}}
)

// part is one argument of a verb.
type part int

const (
	someMembers  part = iota + 1 // leader, m4
	aCut                         // m1 > m2, m3
	aWay                         // ahead
	aChance                      // 2%
	anAmount                     // 1ms..80ms
	aSpeed                       // 1ms..5ms, or to 1%
	maybeCore                    // nothing, or core
	maybeVerbs                   // nothing, or crash, pause
	maybeTopics                  // nothing, or about results, clocks
	maybeMissed                  // nothing, or run-missed
	maybeWorkers                 // nothing, or keep-workers
)

// faultKind describes a verb.
type faultKind struct {
	verb      Verb
	takes     []part
	ways      vocabulary[Way] // of aWay
	maxChance Chance          // limit for aChance; 0: up to 100%
	maxAmount time.Duration   // limit for anAmount; 0: none
	lasts     bool            // it takes "for"
	noise     bool            // it randomly affects frames
	repairs   bool            // it ends another fault
	remote    bool            // it hits only remote workers
	optIn     bool            // a swarm draws it only if it is listed, so that older scenarios keep their runs
}

// Limits of some faults. With larger errors of the clock or a slower agent, a scheduler cannot be expected to work.
const (
	maxOffset = 20_000 * day // back to 1971, where a clock without battery starts
	maxDrift  = Always / 10
	maxPace   = 10 * time.Second
	minSpeed  = Always / 1000
)

// faultKinds lists all verbs of faults.
var faultKinds = []faultKind{
	{verb: Crash, takes: []part{someMembers}, lasts: true},
	{verb: Restart, takes: []part{someMembers}, repairs: true},
	{verb: Pause, takes: []part{someMembers}, lasts: true},
	{verb: Resume, takes: []part{someMembers}, repairs: true},
	{verb: PowerLoss, takes: []part{someMembers}, lasts: true},
	{verb: Tear, takes: []part{someMembers}, lasts: true},
	{verb: Leave, takes: []part{someMembers}, lasts: true},
	{verb: Rejoin, takes: []part{someMembers}, repairs: true},
	{verb: TransferLeader},
	{verb: RollingRestart, takes: []part{someMembers}, lasts: true},
	{verb: Upgrade, takes: []part{someMembers}, lasts: true},
	{verb: Namesake, takes: []part{someMembers}, lasts: true},
	{verb: Rekey, lasts: true},

	{verb: Partition, takes: []part{aCut}, lasts: true},
	{verb: Clog, takes: []part{aCut}, lasts: true},
	{verb: Drop, takes: []part{aChance}, lasts: true, noise: true},
	{verb: Duplicate, takes: []part{aChance}, lasts: true, noise: true},
	{verb: Delay, takes: []part{anAmount}, lasts: true, noise: true},
	{verb: Corrupt, takes: []part{aChance}, lasts: true, noise: true},

	{verb: Skew, takes: []part{someMembers, aWay, anAmount}, ways: offsets, maxAmount: maxOffset, lasts: true},
	{verb: Jump, takes: []part{someMembers, aWay, anAmount}, ways: offsets, maxAmount: maxOffset, lasts: true},
	{verb: Drift, takes: []part{someMembers, aWay, aChance}, ways: rates, maxChance: maxDrift, lasts: true},
	{verb: Slow, takes: []part{someMembers, aSpeed}, maxAmount: maxPace, lasts: true},
	{verb: DiskFull, takes: []part{someMembers}, lasts: true},
	{verb: DiskSlow, takes: []part{someMembers, anAmount}, maxAmount: maxPace, lasts: true},
	{verb: DiskError, takes: []part{someMembers, aChance}, lasts: true},

	{verb: DiskRot, takes: []part{someMembers, aChance}, lasts: true},
	{verb: OutOfMemory, takes: []part{someMembers}},
	{verb: Narrow, takes: []part{aCut}, lasts: true},

	{verb: DiskHang, takes: []part{someMembers}, lasts: true, optIn: true},
	{verb: StartsHang, takes: []part{someMembers}, lasts: true, optIn: true},
	{verb: StartsFail, takes: []part{someMembers}, lasts: true, optIn: true},

	{verb: DropLinks, takes: []part{someMembers}, remote: true},
	{verb: Remove, takes: []part{someMembers}, lasts: true, remote: true},
	{verb: Lie, takes: []part{someMembers, maybeTopics}, lasts: true, remote: true},
	{verb: Clone, takes: []part{someMembers}, lasts: true, remote: true},
	{verb: Drain, takes: []part{someMembers}, lasts: true, remote: true},

	{verb: Restore, takes: []part{maybeMissed}},
	{verb: Rebuild, takes: []part{maybeMissed, maybeWorkers}, lasts: true},

	{verb: Diverge, takes: []part{someMembers}},

	{verb: Heal, takes: []part{maybeCore}, repairs: true},
	{verb: Swarm, takes: []part{maybeVerbs}},
}

// faultVerbs are the verbs of faultKinds.
var faultVerbs = vocabulary[Verb]{kind: "verb", words: verbsThat(func(faultKind) bool { return true })}

// swarmVerbs are the verbs a swarm can choose: all that break something by themselves, with any number of servers.
var swarmVerbs = vocabulary[Verb]{
	kind: "fault",
	words: verbsThat(func(k faultKind) bool {
		return !k.repairs && k.verb != Swarm && k.verb != Diverge && !k.has(maybeMissed)
	}),
}

func verbsThat(match func(faultKind) bool) []Verb {
	var verbs []Verb
	for _, k := range faultKinds {
		if match(k) {
			verbs = append(verbs, k.verb)
		}
	}
	return verbs
}

// FaultVerbs returns the faults that a swarm can choose in any cluster: all except those that only repair, those of
// remote workers, those that need a snapshot, diverge, and swarm itself. It also leaves out disk-hang, starts-hang and
// starts-fail, which a swarm must list.
func FaultVerbs() []Verb {
	return slices.DeleteFunc(slices.Clone(swarmVerbs.words), func(v Verb) bool {
		return HitsRemotes(v) || kindOf(v).optIn
	})
}

// kindOf returns the description of a verb, or the zero value.
func kindOf(v Verb) faultKind {
	i := slices.IndexFunc(faultKinds, func(k faultKind) bool { return k.verb == v })
	if i < 0 {
		return faultKind{}
	}
	return faultKinds[i]
}

func (k faultKind) has(p part) bool { return slices.Contains(k.takes, p) }

// HitsMembers reports whether the targets of v are members. "it" on a later line refers to those.
func HitsMembers(v Verb) bool { return kindOf(v).has(someMembers) }

// HitsLinks reports whether v separates two sides, given by its targets.
func HitsLinks(v Verb) bool { return kindOf(v).has(aCut) }

// Lasts reports whether v can have a duration.
func Lasts(v Verb) bool { return kindOf(v).lasts }

// Noisy reports whether v randomly affects frames. Only such verbs work with "sometimes", and can share a line.
func Noisy(v Verb) bool { return kindOf(v).noise }
