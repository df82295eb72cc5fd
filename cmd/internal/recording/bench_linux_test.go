package recording_test

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/recording/recordingtest"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// BenchmarkRecord runs the same simulated server with and without a recorder, alternating, and reports the recorder's
// CPU time and bytes per execution at two loads.
func BenchmarkRecord(b *testing.B) {
	for name, jobs := range map[string]string{
		"100 a second": "job a every 1s takes 10ms times 100\n",
		"500 a second": "job a every 1s takes 10ms times 500\n",
	} {
		b.Run(name, func(b *testing.B) {
			s, err := scenario.Parse(name, []byte("members 1 server\nlasts 10s\n"+jobs))
			if err != nil {
				b.Fatal(err)
			}
			var plain, recorded time.Duration
			var size, executions int
			for b.Loop() {
				took, _ := spent(b, s, sim.Model())
				plain += took
				c := &recordingtest.Cluster{T: b}
				took, ran := spent(b, s, sim.Watched(c.Watch))
				recorded += took
				size += len(c.Recording())
				executions += ran
			}
			b.ReportMetric(float64((recorded-plain).Microseconds())/float64(executions), "µs/execution")
			b.ReportMetric(float64(size)/float64(executions), "B/execution")
		})
	}
}

// spent returns the CPU time of a run and its number of processes.
func spent(b *testing.B, s *scenario.Scenario, e sim.Engine) (took time.Duration, processes int) {
	before := processorTime(b)
	r, err := sim.Run(s, 1, sim.Options{Engine: e})
	if err != nil {
		b.Fatal(err)
	}
	return processorTime(b) - before, len(r.History.Processes)
}

func processorTime(b *testing.B) time.Duration {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
