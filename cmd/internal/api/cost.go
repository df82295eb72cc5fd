package api

import (
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Cost is what the processes of a command have used.
type Cost struct {
	CPUSeconds   float64 `json:"cpu_seconds" doc:"user and system time of all processes"`
	MemoryBytes  int64   `json:"memory_bytes" doc:"peak resident size of the largest process"`
	MemoryAtMost bool    `json:"memory_at_most,omitempty" doc:"the processes were too small to measure, and memory_bytes is an upper bound"`
}

// fromCost returns nil for what was not measured.
func fromCost(w *orrerypb.Cost) *Cost {
	if w == nil {
		return nil
	}
	return &Cost{
		CPUSeconds:   float64(w.GetCpuNs()) / float64(time.Second),
		MemoryBytes:  w.GetMemoryBytes(),
		MemoryAtMost: w.GetMemoryAtMost(),
	}
}
