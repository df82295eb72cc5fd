package agentcmd

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
)

// tuneRuntime adjusts the timers and the garbage collector for a long-running process: an agent or a supervisor.
func tuneRuntime() {
	system.RelaxTimers()
	paceCollector()
}

// By default, Go collects garbage whenever the heap has doubled. A busy process with a small live heap does so many
// times a second, and marks the same data each time. GOGC is therefore raised while the process is busy, and only then,
// so that an idle process stays small. With a large live heap, GOGC is lowered to save memory: such a heap is mostly
// bytes without pointers, which are cheap to mark.
const (
	// collectEvery is the desired time between two collections. A process that collects more often counts as busy.
	collectEvery = 2 * time.Second

	// A process that has just become busy may grow its heap to burstHeap bytes. Only after it has been busy for
	// sustainedLoad may it accumulate busyGarbage bytes of garbage. The first limit is lower because the runtime takes
	// minutes to return the memory that a short burst has used.
	burstHeap     = 40 << 20
	sustainedLoad = 5 * time.Second
	busyGarbage   = 64 << 20

	// A large live heap may accumulate half its size in garbage, up to maxGarbage bytes. GOGC never drops below
	// minPercent, even if that allows more garbage.
	maxGarbage = 300 << 20
	minPercent = 33
)

// paceCollector adjusts the garbage collector after each of its cycles, unless GOGC is set.
func paceCollector() {
	if os.Getenv("GOGC") != "" {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	p := pace{percent: 100}
	var collected func(last time.Time)
	collected = func(last time.Time) {
		metrics.Read(live)
		p = p.next(time.Since(last), float64(live[0].Value.Uint64()))
		debug.SetGCPercent(p.percent)
		runtime.AddCleanup(new(*byte), collected, time.Now())
	}
	runtime.AddCleanup(new(*byte), collected, time.Time{})
}

// pace is the setting of the garbage collector for one cycle.
type pace struct {
	percent int           // the value of GOGC
	busyFor time.Duration // how long the process had been busy when the cycle began
}

// next returns the setting for the next garbage collection cycle. took is the length of the last cycle, and live is the
// live heap in bytes. It aims at a cycle of collectEvery, within the limits on memory.
func (p pace) next(took time.Duration, live float64) pace {
	if took < 2*collectEvery { // a busy process with the right GOGC has cycles of about collectEvery
		p.busyFor += took
	} else {
		p.busyFor = 0
	}
	allowed := burstHeap - live
	if p.busyFor >= sustainedLoad {
		allowed = busyGarbage
	}
	// At most double GOGC in one cycle, since one short cycle may be only a burst.
	wanted := float64(p.percent) * min(collectEvery.Seconds()/took.Seconds(), 2)
	garbage := min(live, max(busyGarbage, live/2), maxGarbage)
	usual := max(minPercent, 100*garbage/live)
	p.percent = int(usual)
	if allowed > live {
		p.percent = int(max(usual, min(wanted, 100*allowed/live)))
	}
	return p
}
