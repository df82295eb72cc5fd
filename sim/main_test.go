package sim

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // as the program sim does: nearly all memory of a run is short-lived
	m.Run()
}
