package agent

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestAShortageOfMemoryOutlastsAGarbageCollection(t *testing.T) {
	var g memoryGauge
	var logged strings.Builder
	log, now := slog.New(slog.NewTextHandler(&logged, nil)), time.Now()
	for _, step := range []struct {
		used, limit int64
		isShort     bool
	}{{79, 100, false}, {80, 100, true}, {72, 100, true}, {69, 100, false}, {72, 100, false}, {72, 0, false}} {
		now = now.Add(memoryReadEvery)
		short := g.shortage(now, func() (int64, int64) { return step.used, step.limit }, log)
		if (short != nil) != step.isShort {
			t.Errorf("with %d of %d: %v", step.used, step.limit, short)
		}
	}
	if n := strings.Count(logged.String(), "near its memory limit"); n != 1 {
		t.Errorf("it was logged %d times", n)
	}
}
