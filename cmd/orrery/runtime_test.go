package main

import (
	"testing"
	"time"
)

func TestTheCollectorGetsRoomOnlyWhileItIsBusy(t *testing.T) {
	for _, c := range []struct {
		percent int
		took    time.Duration
		live    uint64
		want    int
	}{
		{100, 0, 16 << 20, 200},
		{200, 1600 * time.Millisecond, 16 << 20, 250},
		{400, time.Millisecond, 16 << 20, 400},
		{400, 2 * time.Minute, 16 << 20, 100},
		{100, time.Millisecond, 1 << 30, 100},
	} {
		if got := nextPercent(c.percent, c.took, c.live); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
