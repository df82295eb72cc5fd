package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/host"
)

// tuneRuntime prepares this process to be an agent or a supervisor.
func tuneRuntime() {
	host.RelaxTimers()
	paceCollector()
}

// Go collects garbage whenever the heap has doubled. A busy process with a small state does that many times a second,
// and marks the same state each time. So GOGC is increased while the process is busy; an idle process needs no more
// memory.
const (
	// collectEvery is the time between two collections below which GOGC is increased.
	collectEvery = 2 * time.Second

	// maxGarbage is the most garbage that may gather, in bytes, unless the live heap is larger.
	maxGarbage = 64 << 20
)

// paceCollector adjusts the garbage collector after each of its cycles, unless GOGC is set.
func paceCollector() {
	if os.Getenv("GOGC") != "" {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	percent := 100
	var collected func(last time.Time)
	collected = func(last time.Time) {
		metrics.Read(live)
		percent = nextPercent(percent, time.Since(last), live[0].Value.Uint64())
		debug.SetGCPercent(percent)
		runtime.AddCleanup(new(*byte), collected, time.Now())
	}
	runtime.AddCleanup(new(*byte), collected, time.Time{})
}

// nextPercent returns the GOGC with which the next cycle takes collectEvery, given how long the last cycle took with
// the GOGC percent.
func nextPercent(percent int, took time.Duration, live uint64) int {
	wanted := float64(percent) * min(collectEvery.Seconds()/took.Seconds(), 2) // a single burst proves little
	return int(max(100, min(wanted, 100*maxGarbage/float64(live))))
}
