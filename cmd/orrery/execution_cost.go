//go:build !wasip1

package main

import (
	"fmt"
	"math"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func cpuCell(cost *api.Cost) string {
	if cost == nil {
		return "-"
	}
	return time.Duration(cost.CPUSeconds * float64(time.Second)).Round(time.Millisecond).String()
}

// memoryCell rounds up, so that a bound stays one.
func memoryCell(cost *api.Cost) string {
	if cost == nil {
		return "-"
	}
	mib := math.Ceil(float64(cost.MemoryBytes) / (1 << 20))
	size := fmt.Sprintf("%.0fMiB", mib)
	if mib >= 1024 {
		size = fmt.Sprintf("%.1fGiB", math.Ceil(10*mib/1024)/10)
	}
	if cost.MemoryAtMost {
		return "≤" + size
	}
	return size
}
