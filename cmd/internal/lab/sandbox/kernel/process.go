package kernel

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/sys"
)

// maxCalls limits the host calls of one step. The longest normal steps, such as reading a whole
// log, need some hundred thousand; three million take a second or more.
const maxCalls = 3_000_000

// Process is one running guest.
//
//	ready ─step→ running ─blocking call→ parked ─step→ running …
//	                     ─exit, trap───→ ended   ←Kill─ any
type Process struct {
	host   Host
	args   []string
	env    []string
	memory *memory
	module api.Module
	ctx    *guestContext

	// The coroutine.
	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool

	running   bool // a step is in progress
	scheduled bool // wake has requested a step that has not started
	killed    bool
	ended     bool
	failure   error // ends the process at its next step
	result    error // of _start
	calls     int   // host calls in this step

	clock   clock
	waiting waiting
	timer   timer
	table   table
	console console
	stepped func() // p.step as a function value, created once
}

// guestContext passes the process to host functions.
type guestContext struct {
	context.Context
	process *Process
}

// Start creates a process of the program. Its first step runs later, through Host.After. args begins with the
// program's name; env has entries of the form NAME=value. It fails if there is not enough memory or the disk has
// no root.
func (p *Program) Start(h Host, args, env []string) (process *Process, err error) {
	memory, err := p.image.reserve(memoryLimit)
	if err != nil {
		return nil, err
	}
	ctx := experimental.WithMemoryAllocator(context.Background(),
		experimental.MemoryAllocatorFunc(func(_, _ uint64) experimental.LinearMemory { return memory }))
	module, err := p.runtime.InstantiateModule(
		ctx, p.compiled, wazero.NewModuleConfig().WithName("").WithStartFunctions(),
	)
	if err != nil {
		memory.Free()
		return nil, fmt.Errorf("start a guest: %w", err)
	}
	g := &Process{host: h, args: args, env: env, memory: memory, module: module}
	g.ctx = &guestContext{context.Background(), g}
	if err := g.table.init(h.Files()); err != nil {
		_ = module.Close(ctx)
		return nil, err
	}
	g.next, g.stop = iter.Pull(g.main)
	g.stepped = g.step
	g.scheduled = true
	h.After(0, g.stepped)
	return g, nil
}

// Memory returns the size of the guest's linear memory in bytes; 0 once it has ended.
func (p *Process) Memory() uint64 {
	if p.ended {
		return 0
	}
	return uint64(len(p.memory.used))
}

// Kill ends the process without calling Host.Exited. Like an operating system, it frees the memory, closes the
// descriptors and resets the sockets. For a silent power loss, inform the network stack first. Kill may be called
// during a call from the process itself, which then ends with that call. It is a no-op if the process has ended.
func (p *Process) Kill() {
	if p.ended || p.killed {
		return
	}
	p.killed = true
	if p.running {
		return // the current host function will end the process
	}
	p.stop()
	p.end()
}

// fail ends the process like a trap. It is called outside of the process's own steps.
func (p *Process) fail(format string, args ...any) {
	if p.failure == nil {
		p.failure = fmt.Errorf(format, args...)
		p.wake()
	}
}

// wake requests a step.
func (p *Process) wake() {
	if p.ended || p.killed || p.running || p.scheduled {
		return
	}
	p.scheduled = true
	p.host.Run(p.stepped)
}

// step runs the guest to its next blocking call, if a step was requested.
func (p *Process) step() {
	if p.scheduled {
		p.resume()
	}
}

func (p *Process) resume() {
	p.scheduled = false
	if p.ended || p.killed || p.running {
		return
	}
	p.clock.begin(p.host)
	p.calls = 0
	p.running = true
	_, alive := p.next()
	p.running = false
	if alive {
		return
	}
	p.end()
	if p.killed {
		return
	}
	if exit, ok := errors.AsType[*sys.ExitError](p.result); ok {
		p.host.Exited(exit.ExitCode(), nil)
		return
	}
	p.host.Exited(0, p.result)
}

// main is the function of the coroutine. It runs the guest to its end.
func (p *Process) main(yield func(struct{}) bool) {
	p.yield = yield
	_, p.result = p.module.ExportedFunction("_start").Call(p.ctx)
}

// park lets the world continue, and returns when the next step begins.
func (p *Process) park() {
	if !p.yield(struct{}{}) {
		panic(errKilled)
	}
	if p.failure != nil {
		panic(p.failure)
	}
}

// errKilled unwinds the stack of a killed guest.
var errKilled = sys.NewExitError(137)

// end frees all resources of the process.
func (p *Process) end() {
	p.ended = true
	p.timer.cancel()
	p.console.flush(p.host)
	if p.killed {
		p.host.Sockets().Reset()
	}
	p.table.closeAll()
	if err := p.module.Close(context.Background()); err != nil {
		panic(fmt.Sprintf("kernel: close an instance: %v", err))
	}
}

// bytes returns a part of the guest's memory, valid until the guest continues. An invalid range
// ends the guest, because Go never uses one.
func (p *Process) bytes(at, size uint64) []byte {
	at, size = uint64(uint32(at)), uint64(uint32(size))
	if at+size > uint64(len(p.memory.used)) {
		panic(fmt.Errorf("the guest refers to an address outside of its memory: %d bytes at %d of %d",
			size, at, len(p.memory.used)))
	}
	return p.memory.used[at : at+size : at+size]
}

// text returns a copy of a part of the guest's memory.
func (p *Process) text(at, size uint64) string { return string(p.bytes(at, size)) }

// timer is the only timer of a process, for the deadline of its current poll. If the deadline moves
// back, the timer stays and fires early, because most polls end long before their deadline.
type timer struct {
	at   time.Duration // by the monotonic clock
	stop func()        // nil: not set
}

func (t *timer) cancel() {
	if t.stop != nil {
		t.stop()
		t.stop = nil
	}
}

// setTimer makes sure that the timer fires no later than a deadline.
func (p *Process) setTimer(deadline time.Duration) {
	if p.timer.stop != nil && p.timer.at <= deadline {
		return
	}
	p.timer.cancel()
	p.timer.at = deadline
	p.timer.stop = p.host.After(max(deadline-p.clock.base, 0), p.timerFired)
}

func (p *Process) timerFired() {
	p.timer.stop = nil
	if p.ended || p.killed || !p.waiting.limited {
		return
	}
	p.clock.begin(p.host)
	if p.clock.base+clockError < p.waiting.deadline {
		p.setTimer(p.waiting.deadline)
		return
	}
	p.clock.reach(p.waiting.deadline)
	p.resume()
}

// tick is how far the clock advances each time it is read, about what that costs on a real machine.
// So a loop that waits for a time makes progress.
const tick = 40 * time.Nanosecond

// clockError is how early a timer of the machine may fire, because of rounding with a clock that
// runs at another speed.
const clockError = time.Microsecond

// clock is the time that the guest sees. Within a step, it is slightly ahead of the machine's clock.
type clock struct {
	base time.Duration // monotonic time of the machine when the step began
	now  time.Duration // last monotonic time seen by the guest; it never goes back
	wall time.Time     // wall clock of the machine when the step began; zero until it is needed
}

// begin starts a step.
func (c *clock) begin(h Host) {
	c.base = h.Monotonic()
	c.now = max(c.now, c.base)
	c.wall = time.Time{}
}

// reach advances the clock to a deadline whose timer has fired.
func (c *clock) reach(deadline time.Duration) { c.now = max(c.now, deadline) }

func (c *clock) monotonic() time.Duration {
	c.now += tick
	return c.now
}

func (c *clock) realtime(h Host) uint64 {
	c.now += tick
	return c.stamp(h)
}

// stamp returns the wall clock in nanoseconds since 1970, without advancing it.
func (c *clock) stamp(h Host) uint64 {
	if c.wall.IsZero() {
		c.wall = h.Wall()
	}
	return uint64(max(c.wall.Add(c.now-c.base).UnixNano(), 0))
}
