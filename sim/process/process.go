// Package process is a model of a member's supervisor and its job processes. The processes start, run, write output,
// fail, hang, obey or ignore TERM, and outlive the agent that started them. A [Plan] defines the behavior of each.
//
// As the contract of actors.Supervisor allows, the supervisor may take time to start a process, to record its end and
// to answer. It may lose answers when the agent dies, and report the end of a process twice. A power loss may lose
// the end of a process that was not recorded yet.
//
// It never starts a known fence twice, starts a leased process after the lease expired, lets one outlive the lease,
// forgets a request made before the agent crashed, answers out of order, or reports the end of a process before that
// is durable.
package process

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/netsim"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Host is the supervisor's access to its machine and the world. Timers continue while the agent is crashed or paused,
// and are cancelled by a power loss.
type Host interface {
	Boot() time.Duration
	Wall() time.Time
	After(d time.Duration, f func()) (stop func())

	// Deliver sends msg to the agent's Executor. It is lost if the agent is down.
	Deliver(msg any)

	// Started and Ended report real starts and ends for the history. If the power fails before the end of a process
	// is recorded, Ended is called a second time with PowerLost: the first call was right, but the cluster cannot
	// know that.
	Started(p *Process)
	Ended(p *Process)
}

// Supervisor owns the processes of a member, and implements actors.Supervisor. Use [New] to create one. Requests take
// effect immediately, so the next agent sees their effect.
type Supervisor struct {
	OnLease func() // called when the lease is granted or extended; may be nil

	host      Host
	chance    *rand.Rand
	plan      func(*orrerypb.RunAttempt) Plan
	processes map[execution.Fence]*Process
	until     time.Duration // end of the lease, by Boot; 0 if there is none yet
	agents    []uint64      // incarnations since the machine started
	answers   []answer      // messages on their way to the agent, in order
	stopSend  func()        // cancels the delivery of the first answer
	slowdown  float64       // the factor for processes; 0 means 1
	faults    Faults
	silent    bool // the agent has noticed that starts hang
}

var _ actors.Supervisor = (*Supervisor)(nil)

// New returns a supervisor without processes. It calls plan once for each process.
func New(host Host, chance *rand.Rand, plan func(*orrerypb.RunAttempt) Plan) *Supervisor {
	return &Supervisor{host: host, chance: chance, plan: plan, processes: map[execution.Fence]*Process{}}
}

// Start starts a process. A known fence is not started again; it gets the same answer as before. If the
// lease has expired or was never granted, a leased process ends as cut off without having run.
func (s *Supervisor) Start(order actors.StartProcess) {
	_, fence := wire.ToAttempt(order.Run.GetAttempt())
	if p, ok := s.processes[fence]; ok {
		s.answer(p)
		return
	}
	p := &Process{
		Run: order.Run, fence: fence, plan: s.plan(order.Run),
		leased: order.Leased, grace: order.Grace, timeout: order.Timeout, stopWatch: func() {},
	}
	s.processes[fence] = p
	took := s.draw(startLatency)
	if s.cutOff(p) {
		s.end(p, execution.ReasonCutOff, 0)
		return
	}
	p.at(s.host, took, func() { s.begin(p) })
}

// cutOff reports whether the lease no longer allows p to run.
func (s *Supervisor) cutOff(p *Process) bool {
	return p.leased && s.host.Boot() >= s.until-p.grace
}

// late reports whether p has missed its start deadline.
func (s *Supervisor) late(p *Process) bool {
	by := time.Duration(p.Run.GetStartByNs())
	return by != 0 && s.host.Boot() >= by
}

func (s *Supervisor) begin(p *Process) {
	switch {
	case s.cutOff(p):
		s.end(p, execution.ReasonCutOff, 0)
		return
	case s.late(p):
		s.end(p, execution.ReasonStartDeadline, 0)
		return
	case s.faults != (Faults{}):
		s.obstruct(p)
		return
	case p.plan.StartFails:
		s.end(p, execution.ReasonStartFailed, exitNotStarted)
		return
	}
	p.step = running
	p.ran = true
	p.Result.Started = s.host.Wall()
	p.startedAt = s.host.Boot()
	s.host.Started(p)
	s.answer(p)
	p.left = p.plan.Takes
	s.work(p)
	if p.timeout > 0 {
		p.at(s.host, p.timeout, func() { s.End(p.fence, execution.ReasonTimeout) })
	}
	s.watch(p)
}

// work lets a process do the rest of its work at the current speed of the machine.
func (s *Supervisor) work(p *Process) {
	if p.plan.Hangs {
		return
	}
	p.since = s.host.Boot()
	took := time.Duration(float64(p.left) * cmp.Or(s.slowdown, 1))
	p.stopWork = s.host.After(took, func() { s.exit(p) })
}

// Drag sets the factor by which processes are slowed down, including the remaining work of running ones.
func (s *Supervisor) Drag(times float64) {
	if times == cmp.Or(s.slowdown, 1) {
		return
	}
	for _, p := range s.sorted() {
		if p.step == running && !p.plan.Hangs {
			p.stopWork()
			p.left = max(0, p.left-time.Duration(float64(s.host.Boot()-p.since)/cmp.Or(s.slowdown, 1)))
		}
	}
	s.slowdown = times
	for _, p := range s.sorted() {
		if p.step == running {
			s.work(p)
		}
	}
}

// Kill ends a random process with SIGKILL, as the kernel does when the machine is out of memory. It returns false if
// none runs.
func (s *Supervisor) Kill() bool {
	run := slices.DeleteFunc(s.sorted(), func(p *Process) bool { return p.step != running })
	if len(run) == 0 {
		return false
	}
	p := run[netsim.Below(s.chance, uint64(len(run)))]
	s.end(p, cmp.Or(p.reason, execution.ReasonExit), exitKILL)
	return true
}

// ShutDown ends all processes at once, for a member that has left the cluster.
func (s *Supervisor) ShutDown() {
	for _, p := range s.sorted() {
		if p.step < recording {
			s.end(p, cmp.Or(p.reason, execution.ReasonShutdown), exitKILL)
		}
	}
}

// exit handles a process that exits by itself. If End was called before, that reason is kept.
func (s *Supervisor) exit(p *Process) {
	switch {
	case p.reason != "":
		s.end(p, p.reason, cmp.Or(p.plan.ExitCode, exitTERM))
	case p.plan.ExitCode == 0:
		s.end(p, execution.ReasonNone, 0)
	default:
		s.end(p, execution.ReasonExit, p.plan.ExitCode)
	}
}

// End sends TERM, and KILL after the process's grace period. A process that has not started will not start. The first
// reason counts; later calls change nothing.
func (s *Supervisor) End(fence execution.Fence, reason execution.Reason) {
	p, ok := s.processes[fence]
	if !ok || p.step >= recording || p.reason != "" {
		return
	}
	p.reason = reason
	if p.step == starting {
		s.end(p, reason, 0)
		return
	}
	if took := s.draw(termLatency); !p.plan.IgnoresTERM && took < p.grace {
		p.at(s.host, took, func() { s.end(p, reason, exitTERM) })
		return
	}
	p.at(s.host, p.grace, func() { s.end(p, reason, exitKILL) })
}

// SetLease sets the time by which every leased process must be gone. The latest call counts, whether its
// time is later or earlier, but TERM signals already sent remain in effect.
func (s *Supervisor) SetLease(until time.Duration) {
	if until > s.until && s.OnLease != nil {
		s.OnLease()
	}
	earlier := until < s.until
	s.until = until
	if !earlier {
		return // watch will see the later end
	}
	for _, p := range s.sorted() {
		s.watch(p)
	}
}

// Jobs returns the job of each running process.
func (s *Supervisor) Jobs() (jobs []string) {
	for _, p := range s.sorted() {
		if p.step == running {
			jobs = append(jobs, p.Run.GetJob())
		}
	}
	return jobs
}

// SetLeased sets whether a process ends with the lease.
func (s *Supervisor) SetLeased(fence execution.Fence, leased bool) {
	if p, ok := s.processes[fence]; ok {
		p.leased = leased
		s.watch(p)
	}
}

// watch ends p with the lease: it sends TERM one grace period before the lease ends and KILL when it ends, even if
// End allowed more time. It checks again when either may be due.
func (s *Supervisor) watch(p *Process) {
	p.stopWatch()
	p.stopWatch = func() {}
	if !p.leased || p.step != running {
		return
	}
	left := s.until - s.host.Boot()
	switch {
	case left <= 0:
		if p.reason == "" {
			p.reason = execution.ReasonCutOff
		}
		s.end(p, p.reason, exitKILL)
		return
	case left <= p.grace:
		s.End(p.fence, execution.ReasonCutOff)
	default:
		left -= p.grace
	}
	p.stopWatch = s.host.After(left, func() { s.watch(p) })
}

// end records the end of a process. The agent is notified once that is durable.
func (s *Supervisor) end(p *Process, reason execution.Reason, code int) {
	p.stop()
	p.step = recording
	p.Result.Reason = reason
	p.Result.ExitCode = code
	p.Result.Succeeded = reason == execution.ReasonNone
	p.Result.Finished = s.host.Wall()
	if p.ran {
		p.Result.Finished = p.Result.Started.Add(s.host.Boot() - p.startedAt)
		p.Result.Output, p.Result.Truncated = tail(p.plan.Output)
		p.Result.Results = p.plan.Results
		s.host.Ended(p)
	}
	took := s.draw(recordLatency)
	if s.faults.DiskHangs && p.ran {
		took = health.Stall // the real supervisor then reports an end without waiting longer for its journal
	}
	p.at(s.host, took, func() {
		p.step = ended
		p.endedAt = s.host.Boot()
		s.answer(p)
	})
}

// answer reports the state of p to the agent.
func (s *Supervisor) answer(p *Process) {
	switch {
	case p.step == ended:
		s.send(actors.ProcessEnded{Fence: p.fence, Result: p.Result})
	case p.ran:
		s.send(actors.ProcessStarted{Fence: p.fence})
	}
}

// answer is a message on its way to the agent.
type answer struct {
	msg  any
	sent time.Duration // by Boot
}

// send sends msg to the agent, after earlier messages.
func (s *Supervisor) send(msg any) {
	s.answers = append(s.answers, answer{msg, s.host.Boot()})
	if len(s.answers) == 1 {
		s.sendNext()
	}
}

// sendNext delivers the first answer. The stalls of those before it do not add up: a healthy machine would seem faulty.
func (s *Supervisor) sendNext() {
	left := max(s.answers[0].sent+answerLatency.slow.Hi-s.host.Boot(), answerLatency.usual.Hi)
	s.stopSend = s.host.After(min(s.draw(answerLatency), left), func() {
		msg := s.answers[0].msg
		s.answers = s.answers[1:]
		if len(s.answers) > 0 {
			s.sendNext()
		}
		s.host.Deliver(msg)
	})
}

// dropAnswers drops all messages on their way to the agent.
func (s *Supervisor) dropAnswers() {
	if len(s.answers) > 0 {
		s.stopSend()
		s.answers = nil
	}
}

// Forget removes an ended process.
func (s *Supervisor) Forget(fence execution.Fence) {
	if p, ok := s.processes[fence]; ok && p.step == ended {
		delete(s.processes, fence)
	}
}

// Found returns the supervisor's processes by fence, for an agent that boots. A process whose end is not recorded yet
// counts as running. Messages to the previous agent are lost with the connection, so the new one may be notified of
// an end again.
func (s *Supervisor) Found() []actors.ProcessFound {
	s.dropAnswers()
	s.silent = false // the new agent must notice that for itself
	var found []actors.ProcessFound
	for _, p := range s.sorted() {
		f := actors.ProcessFound{Run: p.Run}
		if p.step == ended {
			result := p.Result
			f.Ended = &result
			if netsim.PPM(s.chance, netsim.Million/2) {
				s.answer(p)
			}
		}
		found = append(found, f)
	}
	return found
}

// Former registers an agent's incarnation and returns the earlier ones since the machine started. The supervisor
// knows all of their processes, except forgotten ones.
func (s *Supervisor) Former(incarnation uint64) []uint64 {
	former := slices.Clone(s.agents)
	s.agents = append(s.agents, incarnation)
	return former
}

// Run returns the RunAttempt of a known process, or nil.
func (s *Supervisor) Run(fence execution.Fence) *orrerypb.RunAttempt {
	if p, ok := s.processes[fence]; ok {
		return p.Run
	}
	return nil
}

// Running returns the number of processes that are starting or running.
func (s *Supervisor) Running() int {
	n := 0
	for _, p := range s.processes {
		if p.step < recording {
			n++
		}
	}
	return n
}

// Held returns the number of processes that have not been forgotten.
func (s *Supervisor) Held() int { return len(s.processes) }

// Stale returns the number of processes that ended more than age ago and have not been forgotten.
func (s *Supervisor) Stale(age time.Duration) int {
	n := 0
	for _, p := range s.processes {
		if p.step == ended && s.host.Boot()-p.endedAt > age {
			n++
		}
	}
	return n
}

// PowerLoss ends every process. Recorded ends, which include all that were reported to the agent, survive the reboot;
// the others are lost.
func (s *Supervisor) PowerLoss() {
	s.dropAnswers()
	s.until = 0
	s.agents = nil
	for _, p := range s.sorted() {
		if p.step == ended {
			continue
		}
		p.stop()
		p.PowerLost = true
		if p.ran {
			s.host.Ended(p)
		}
		delete(s.processes, p.fence)
	}
}

// sorted returns the processes by fence.
func (s *Supervisor) sorted() []*Process {
	all := make([]*Process, 0, len(s.processes))
	for _, fence := range slices.Sorted(maps.Keys(s.processes)) {
		all = append(all, s.processes[fence])
	}
	return all
}

// draw returns a random duration. It always draws the same number of times.
func (s *Supervisor) draw(p latency) time.Duration {
	usual, slow := netsim.Between(s.chance, p.usual.Lo, p.usual.Hi), netsim.Between(s.chance, p.slow.Lo, p.slow.Hi)
	if netsim.PPM(s.chance, p.slowPPM) {
		return slow
	}
	return usual
}

// Plan is the behavior of a process.
type Plan struct {
	Takes       time.Duration
	Hangs       bool // does not end by itself
	IgnoresTERM bool // only KILL ends it
	StartFails  bool // cannot be started: no such command
	ExitCode    int
	Output      []byte // only its tail is kept, as in production
	Results     map[string]string
}

// Process is one attempt under the supervisor.
//
//	         starts             exits, TERM, KILL            durable
//	starting ──────▶ running ─────────────────────▶ recording ─────▶ ended ──Forget──▶
//	   │                                              ▲
//	   └── cannot be started, lease over, End ────────┘
//
// Only ended processes survive a power loss.
type Process struct {
	Run       *orrerypb.RunAttempt
	Result    execution.Result // once it has ended
	PowerLost bool             // its end was lost with the power and will never be reported

	fence     execution.Fence
	plan      Plan
	step      step
	startedAt time.Duration // by Boot
	stuckFor  time.Duration // how long faults have held up its start
	ran       bool
	leased    bool
	grace     time.Duration
	timeout   time.Duration
	reason    execution.Reason // why it was ended; the first reason counts
	timers    []func()         // stop functions of its timers
	left      time.Duration    // work remaining at since, at normal speed
	since     time.Duration    // by Boot
	endedAt   time.Duration    // by Boot; when its end was recorded
	stopWork  func()           // cancels its natural exit; nil if it hangs
	stopWatch func()           // cancels the next check of the lease
}

// step is the state of a process.
type step uint8

const (
	starting step = iota
	running
	recording // it has ended, and its result is being written to disk
	ended
)

// at calls f later, unless the process ends or the power fails first.
func (p *Process) at(host Host, d time.Duration, f func()) {
	p.timers = append(p.timers, host.After(d, f))
}

// stop cancels all timers of the process.
func (p *Process) stop() {
	for _, stop := range p.timers {
		stop()
	}
	p.timers = nil
	p.stopWatch()
	if p.stopWork != nil {
		p.stopWork()
	}
}

// latency is how long something takes: usual, or slow with a probability in parts per million.
type latency struct {
	usual   netsim.Range
	slowPPM uint32
	slow    netsim.Range
}

// The latencies of the model. Slow steps take less than a heartbeat (a second), but long enough for other things to
// happen in between.
var (
	// From the request to the start of the process: a fork, perhaps on a loaded machine.
	startLatency = latency{
		netsim.Range{Lo: time.Millisecond, Hi: 20 * time.Millisecond},
		5_000, netsim.Range{Lo: 50 * time.Millisecond, Hi: 500 * time.Millisecond},
	}
	// From the end of a process to its exit status on the disk: a sync.
	recordLatency = latency{
		netsim.Range{Lo: 200 * time.Microsecond, Hi: 2 * time.Millisecond},
		5_000, netsim.Range{Lo: 20 * time.Millisecond, Hi: 50 * time.Millisecond},
	}
	// From the supervisor to the agent: a local socket.
	answerLatency = latency{
		netsim.Range{Lo: 10 * time.Microsecond, Hi: time.Millisecond},
		10_000, netsim.Range{Lo: 20 * time.Millisecond, Hi: 500 * time.Millisecond},
	}
	// From TERM to the exit of a process that obeys it.
	termLatency = latency{usual: netsim.Range{Lo: 0, Hi: 200 * time.Millisecond}}
)

// The exit codes that a shell shows for processes that were signaled or cannot be started.
const (
	exitTERM       = 128 + 15
	exitKILL       = 128 + 9
	exitNotStarted = 127
)

// tail returns the end of an output that production would keep for chains.
func tail(output []byte) (kept []byte, truncated bool) {
	if len(output) <= execution.MaxChainOutput {
		return output, false
	}
	return output[len(output)-execution.MaxChainOutput:], true
}
