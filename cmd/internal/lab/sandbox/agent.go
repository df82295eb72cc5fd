package sandbox

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/question"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/kernel"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/outside"
	"github.com/orrery-scheduler/orrery/netsim/socket"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/disk"
	"github.com/orrery-scheduler/orrery/sim/files"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/store"
)

// machine is a computer that runs one agent after another.
type machine struct {
	cluster *cluster
	at      *sim.Place
	disk    *files.Disk
	hangs   bool // its disk does
	sockets *socket.Stack
	nat     nat        // in front of a remote worker
	chance  *rand.Rand // random numbers of the operating system
	on      bool       // it is connected to the network
	agent   *agent     // the last one; nil before the first
	outages int        // number of power losses
}

func newMachine(c *cluster, at *sim.Place) *machine {
	name := at.Name()
	return &machine{
		cluster: c, at: at, on: true,
		disk:    files.New(c.site, c.site.Stream("disk/"+name), c.site.Disk()),
		sockets: c.stack(name),
		chance:  c.site.Stream("random/" + name),
	}
}

// Boot implements [sim.Machine]. It always succeeds, because a production agent detects problems itself.
func (m *machine) Boot(done func(err string)) {
	if !m.on {
		m.on = true
		m.cluster.site.Join(m.at.Name())
	}
	done("")
}

// Begin implements [sim.Machine].
func (m *machine) Begin(p *sim.Process) sim.Agent {
	m.agent = newAgent(m, p)
	return m.agent
}

// Receive implements [sim.Machine]. The operating system handles frames, whatever the agent is doing.
func (m *machine) Receive(from string, tag byte, body []byte) {
	if tag == frameSegment && m.on && m.nat.passesIn(from, body) {
		m.sockets.Receive(from, body)
	}
}

// PowerLoss implements [sim.Machine].
func (m *machine) PowerLoss() {
	m.on = false
	m.outages++
	m.cluster.site.Leave(m.at.Name())
	m.sockets.PowerLoss()
	m.disk.PowerLoss()
}

// Configure implements [sim.Machine].
func (m *machine) Configure(c disk.Config) {
	m.hangs = c.Hangs
	m.disk.Configure(c)
}

// DuringNextSync implements [sim.Machine].
func (m *machine) DuringNextSync(f func()) { m.disk.DuringNextSync(f) }

// Measure implements [sim.Machine].
func (m *machine) Measure(peak func(what string, n int)) { peak("files", m.disk.Len()) }

// agent is one life of a production agent: an instance of the guest.
type agent struct {
	machine *machine
	process *sim.Process
	guest   *kernel.Process // nil before its first step
	devices map[string]*device
	orders  []string // not sent yet
	gone    func()   // called when the agent has exited; nil unless it was asked to stop
	output  []string // its last lines of output

	leads   bool
	term    uint64 // of its current or last leadership
	applied uint64
}

// maxOutputLines is how many lines of output are reported with a bug.
const maxOutputLines = 60

func newAgent(m *machine, p *sim.Process) *agent {
	a := &agent{machine: m, process: p, devices: map[string]*device{}}
	m.at.Note("started")
	p.After(0, a.start)
	return a
}

func (a *agent) start() {
	program := a.machine.cluster.engine.guest
	guest, err := program.Start(a, a.args(), a.env())
	if err != nil {
		a.Exited(0, err)
		return
	}
	a.guest = guest
}

// end frees the instance.
func (a *agent) end() {
	if a.guest != nil {
		a.guest.Kill()
		a.guest = nil
	}
}

// Kill implements [sim.Agent].
func (a *agent) Kill(powerLost bool) {
	if powerLost {
		a.machine.sockets.PowerLoss() // otherwise the kernel would close its connections properly
	}
	a.end()
	a.leads = false
}

// stopTimeout is how long an agent may take to shut down.
const stopTimeout = 60 * time.Second

// Stop implements [sim.Agent]. It reports a bug if the agent takes too long.
func (a *agent) Stop(leave bool, gone func()) {
	a.gone = gone
	word := "stop"
	if leave {
		word = "leave"
	}
	a.order(word)
	a.process.After(stopTimeout, func() {
		a.machine.at.Panicked("agent", fmt.Sprintf("it did not exit within %v of being asked to", stopTimeout))
	})
}

// HandOver implements [sim.Agent].
func (a *agent) HandOver() { a.order("hand over") }

// Supervised implements [sim.Agent].
func (a *agent) Supervised(msg any) {
	a.process.Run(func() {
		if d := a.devices[deviceSupervisor]; d != nil && d.port != nil {
			d.port.Deliver(msg)
		}
	})
}

// Awake implements [sim.Agent]. Calls that were held back wake the guest by themselves.
func (a *agent) Awake() {}

// Leading implements [sim.Agent].
func (a *agent) Leading() (term uint64, leads bool) { return a.term, a.leads }

// Applied implements [sim.Agent].
func (a *agent) Applied() uint64 { return a.applied }

// Waiting implements [sim.Agent]. Mailboxes are not visible here.
func (a *agent) Waiting() int { return 0 }

// Measure implements [sim.Agent].
func (a *agent) Measure(peak func(what string, n int)) {
	if a.guest != nil {
		peak("memory in MiB", int(a.guest.Memory()>>20))
	}
}

// The following methods implement [kernel.Host].

// Monotonic implements [kernel.Host].
func (a *agent) Monotonic() time.Duration { return a.machine.at.Boot() }

// Wall implements [kernel.Host].
func (a *agent) Wall() time.Time { return a.machine.at.Wall() }

// Random implements [kernel.Host].
func (a *agent) Random(b []byte) {
	for len(b) > 0 {
		var word [8]byte
		binary.LittleEndian.PutUint64(word[:], a.machine.chance.Uint64())
		b = b[copy(b, word[:]):]
	}
}

// Files implements [kernel.Host].
func (a *agent) Files() *files.Disk { return a.machine.disk }

// Sockets implements [kernel.Host].
func (a *agent) Sockets() *socket.Stack { return a.machine.sockets }

// Resolve implements [kernel.Host].
func (a *agent) Resolve(name string) (ip string, ok bool) {
	if name == "localhost" && a.machine.at.Remote() {
		name = a.machine.balance()
	} else if name == "localhost" {
		name = a.machine.at.Name()
	}
	return a.machine.cluster.resolve(name)
}

// Endpoint implements [kernel.Host].
func (a *agent) Endpoint(ip string) (name string, ok bool) { return a.machine.cluster.endpoint(ip) }

// Chance implements [kernel.Host].
func (a *agent) Chance(what string) bool {
	c := a.machine.cluster
	if of, is := strings.CutPrefix(what, "gossip-late/"); is && c.engine.late != nil {
		return c.engine.late(c.site.Now(), a.machine.at.Name(), of)
	}
	return c.site.Chance(what)
}

// Knob implements [kernel.Host].
func (a *agent) Knob(name string) bool { return a.machine.cluster.site.Knob(name) }

// Output implements [kernel.Host].
func (a *agent) Output(line string) {
	if len(a.output) == maxOutputLines {
		a.output = slices.Delete(a.output, 0, 1)
	}
	a.output = append(a.output, line)
	a.machine.at.Said(line)
}

// After implements [kernel.Host].
func (a *agent) After(d time.Duration, f func()) (stop func()) { return a.process.After(d, f) }

// Run implements [kernel.Host].
func (a *agent) Run(f func()) { a.process.Run(f) }

// Exited implements [kernel.Host]. An agent that gives up, because its disk is full or its log
// cannot be read, is restarted. Other failures are reported as bugs.
func (a *agent) Exited(code uint32, err error) {
	a.guest = nil
	a.leads = false
	switch text := strings.Join(a.output, "\n"); {
	case err != nil:
		a.machine.at.Panicked("agent", fmt.Sprintf("%v\n%s", err, text))
	case (code == exitCrashed || strings.Contains(text, actorPanicked) || strings.Contains(text, tooOld)) &&
		!a.diskFailed():
		a.machine.at.Panicked("agent", bugLine(a.output)+"\n"+text)
	case a.gone != nil:
		a.gone()
	case len(a.output) > 0:
		a.process.Ended(fmt.Sprintf("exit code %d: %s", code, bugLine(a.output)))
	default:
		a.process.Ended(fmt.Sprintf("exit code %d", code))
	}
}

// diskFailed reports whether the agent died because of its disk. Raft panics if it cannot write its term or
// read its log.
func (a *agent) diskFailed() bool {
	i := slices.IndexFunc(a.output, func(line string) bool { return strings.HasPrefix(line, "panic: ") })
	return i >= 0 &&
		(strings.HasSuffix(a.output[i], "I/O error") || strings.HasSuffix(a.output[i], "No space left on device"))
}

// actorPanicked is part of the agent's output if one of its actors panics.
const actorPanicked = "met a bug"

// tooOld is part of the agent's output if the cluster was raised to a version that the agent does not support. That
// is a bug, though not one of this agent.
const tooOld = "of apply, this server offers"

// bugLine returns the first line of output that names a bug, or else the last line.
func bugLine(output []string) string {
	for _, line := range output {
		if strings.HasPrefix(line, "panic: ") ||
			strings.HasPrefix(line, "fatal error: ") ||
			strings.Contains(line, actorPanicked) {
			return line
		}
	}
	if len(output) == 0 {
		return fmt.Sprintf("exit code %d", exitCrashed)
	}
	return output[len(output)-1]
}

// exitCrashed is the exit code of Go programs that panic. The agent also uses it for wrong usage,
// which would be a bug here too.
const exitCrashed = 2

// manySlots is the number of slots for members without a limit in the scenario, more than they ever need.
const manySlots = 10_000

// args returns the command line of the agent.
func (a *agent) args() []string {
	m := a.machine.at
	args := []string{
		"orrery",
		"agent",
		"--node-name",
		m.Identity(),
		"--data-dir",
		"/data",
		"--slots",
		fmt.Sprint(cmp.Or(m.Slots(), manySlots)),
	}
	for _, name := range slices.Sorted(maps.Keys(m.Resources())) {
		args = append(args, "--resources", fmt.Sprintf("%s=%d", name, m.Resources()[name]))
	}
	for _, key := range slices.Sorted(maps.Keys(m.Tags())) {
		args = append(args, "--tag", key+"="+m.Tags()[key])
	}
	if m.Remote() {
		return append(args, a.connectArgs()...)
	}
	return append(args, a.gossipArgs()...)
}

// gossipArgs returns the flags of a member that is no remote worker.
func (a *agent) gossipArgs() []string {
	m, s := a.machine.at, a.machine.cluster.site.Scenario()
	ip, _ := a.machine.cluster.resolve(m.Name())
	args := []string{
		"--bind-addr",
		fmt.Sprintf("%s:%d", ip, gossipPort),
		"--rpc-port",
		fmt.Sprint(rpcPort),
		"--http-addr",
		fmt.Sprintf("%s:%d", ip, apiPort),
		"--timezone",
		s.Zone,
		"--retry-interval",
		(3 * time.Second).String(),
		"--pre-webhook-endpoint",
		"http://" + receiverName + outside.MembersBefore,
		"--webhook-endpoint",
		"http://" + receiverName + outside.MembersAfter,
	}
	if secret := a.machine.cluster.secret(m.Secret()); secret != "" {
		args = append(args, "--encrypt", secret, "--allow-anonymous")
	} else {
		args = append(args, "--insecure")
	}
	if a.machine.cluster.needsToken() {
		args = append(args, "--api-token", auth.TokenLine(question.Admin, "admin", question.AdminToken))
	}
	for _, other := range s.Gossiping() {
		if other != m.Name() {
			ip, _ := a.machine.cluster.resolve(other)
			args = append(args, "--retry-join", fmt.Sprintf("%s:%d", ip, gossipPort))
		}
	}
	if m.Server() {
		args = append(args,
			"--server",
			"--bootstrap-expect",
			fmt.Sprint(cmp.Or(a.machine.cluster.engine.expect, s.Members.Servers)),
		)
		args = append(args, a.receiverArgs()...)
	}
	return args
}

// env returns the environment of the agent. It takes snapshots as often as the model does, because
// a run has too few entries for the default interval.
func (a *agent) env() []string {
	env := []string{
		"GOGC=400", fmt.Sprintf("ORRERY_SIMULATION_SNAPSHOTS=%d", raft.DefaultConfig().SnapshotEvery),
		fmt.Sprintf("ORRERY_SIMULATION_START=%s/%d", a.machine.at.Name(), a.machine.outages),
	}
	var knobs []string
	for _, k := range a.machine.cluster.site.Scenario().Knobs {
		if store.Knobs.Has(k.Name) {
			knobs = append(knobs, k.Name)
		}
	}
	if len(knobs) > 0 {
		env = append(env, "ORRERY_SIMULATION_KNOBS="+strings.Join(knobs, ","))
	}
	return env
}
