package worker

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// The process has the lowest priority and exits with its caller. The whole day would take minutes.
func TestLowPriorityAndCancel(t *testing.T) {
	t.Setenv("GOMAXPROCS", "1") // as on a small machine, where it sleeps for as long as it works
	day := shop()
	day.To = day.From.AddDate(1, 0, 0)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var pid string
	var since time.Time
	var worked time.Duration
	reports, last := 0, 0.0
	_, err := Run(ctx, Order{Day: day, Zone: "UTC"}, func(part float64) {
		if part < last || (part == 0 && reports > 1) {
			t.Errorf("progress went from %v to %v", last, part)
		}
		last = part
		reports++
		switch reports {
		case 1:
			if pid = child(t); pid == "" {
				t.Fatal("the rehearsal has no separate process")
			}
			since, worked = time.Now(), processorTime(t, pid)
		case 5:
			took := time.Since(since)
			if worked = processorTime(t, pid) - worked; worked > took*3/4 {
				t.Errorf("it worked for %v of %v", worked, took)
			}
			threads, _ := filepath.Glob("/proc/" + pid + "/task/*/stat")
			for _, thread := range threads {
				if nice := stat(t, thread)[16]; nice != "19" {
					t.Errorf("a thread has the niceness %s", nice)
				}
			}
			if score, err := os.ReadFile("/proc/" + pid + "/oom_score_adj"); string(score) != "1000\n" {
				t.Errorf("without memory it goes with score %s, %v", score, err)
			}
			cancel()
		}
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("error %v, expected that it was cancelled", err)
	}
	if left := child(t); left != "" {
		t.Errorf("process %s is left", left)
	}
}

// child returns the process that this one has started, or "".
func child(t *testing.T) string {
	t.Helper()
	lists, err := filepath.Glob("/proc/self/task/*/children")
	if err != nil || len(lists) == 0 {
		longtest.Missing(t, "kernel", "/proc does not list children")
	}
	for _, list := range lists {
		if pids, _ := os.ReadFile(list); len(pids) > 0 {
			return strings.Fields(string(pids))[0]
		}
	}
	return ""
}

// stat returns the fields of a file in /proc that follow the name of a process.
func stat(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
}

// processorTime returns the CPU time of a process.
func processorTime(t *testing.T, pid string) (worked time.Duration) {
	t.Helper()
	const tick = time.Second / 100
	for _, field := range stat(t, "/proc/"+pid+"/stat")[11:13] {
		ticks, err := strconv.Atoi(field)
		if err != nil {
			t.Fatal(err)
		}
		worked += time.Duration(ticks) * tick
	}
	return worked
}
