package recording

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// played is an actor in a replay, and its Env, which returns recorded answers.
type played struct {
	player  *player
	actor   actors.Actor
	witness witness
	step    *taken // current step
	asked   uint64
	told    []any
	sent    []Sent
}

// The Env of a replayed actor. If it asks for more than was recorded, it gets the last answer:
// it already behaves differently, which its acts will show.

func (a *played) Self() string        { return a.player.header.Member }
func (a *played) Incarnation() uint64 { return a.player.header.Incarnation }
func (a *played) Now() time.Time      { return a.player.now }

func (a *played) Boot() time.Duration {
	if a.step.boot != 0 {
		a.player.boot = a.step.boot
	}
	return a.player.boot
}

func (a *played) Send(to actors.Address, msg any) {
	if !a.keep(msg) {
		a.sent = append(a.sent, Sent{To: to, Message: msg, Name: NameOf(msg)})
	}
}

func (a *played) After(_ time.Duration, msg any) (stop func()) {
	a.keep(msg)
	return func() {}
}

// keep stores a message within the member until the recording delivers it.
func (a *played) keep(msg any) (inside bool) {
	letter, inside := msg.(actors.Letter)
	if inside {
		a.player.sent[sending{letter.Step, letter.Nth}] = letter.Message
	}
	return inside
}

func (a *played) Emit(event any) { a.told = append(a.told, event) }

func (a *played) Chance(string) bool { return a.answer() }

func (a *played) Knob(name string) bool {
	return a.answer() || slices.Contains(a.player.opts.Knobs, name)
}

func (a *played) answer() bool {
	yes := slices.Contains(a.step.yes, a.asked)
	a.asked++
	return yes
}

type playedLog struct{ *played }

func (l playedLog) Servers() []string {
	if len(l.step.servers) == 0 {
		return nil
	}
	servers := l.step.servers[0]
	l.step.servers = l.step.servers[1:]
	return servers
}

func (playedLog) Propose(uint64, uint64, []byte)             {}
func (playedLog) Verify(uint64, uint64)                      {}
func (playedLog) TransferLeadership()                        {}
func (playedLog) Applied(uint64)                             {}
func (playedLog) SnapshotChunk(uint64, uint64, []byte, bool) {}
func (playedLog) Restored(uint64, error)                     {}

// nothing is a port without any effect.
type nothing struct{}

func (nothing) Put(string, []byte)              {}
func (nothing) Delete(string)                   {}
func (nothing) Start(actors.StartProcess)       {}
func (nothing) End(orrery.Fence, orrery.Reason) {}
func (nothing) SetLease(time.Duration)          {}
func (nothing) SetLeased(orrery.Fence, bool)    {}
func (nothing) Forget(orrery.Fence)             {}
func (nothing) SetTags(map[string]string)       {}
func (nothing) Leave()                          {}
func (nothing) Notify(*orrerypb.Notification)   {}
