package sim

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// firstDates returns the date of the first process of each job.
func firstDates(r *Result) map[string]string {
	dates := map[string]string{}
	for _, p := range r.History.Processes {
		if dates[p.Job] == "" {
			dates[p.Job] = p.Date.String()
		}
	}
	return dates
}

func TestProcessesRecordTheirDates(t *testing.T) {
	r := run(t, load(t, `members 3 servers
lasts 1m
starts 2026-01-05T23:59:30Z
job evening cron "55 59 23 * * *" takes 10s
job child   after evening
job night   cron "10 0 0 * * *"
job ledger  cron "10 0 0 * * *" for-date previous
job again   manually
job past    cron "0 0 12 * * *"
at 10s run again date 2025-12-24
at 10s backfill past dates 2026-01-02`), 1, Options{})
	want := map[string]string{
		"evening": "2026-01-05",
		"child":   "2026-01-05",
		"night":   "2026-01-06",
		"ledger":  "2026-01-05",
		"again":   "2025-12-24",
		"past":    "2026-01-02",
	}
	if diff := cmp.Diff(want, firstDates(r)); diff != "" || !r.Kept {
		t.Errorf("kept: %v; dates (-want +got):\n%s", r.Kept, diff)
	}
}

// TestValuesReachProcesses covers each source of a run, and the numbering of a step that repeats.
func TestValuesReachProcesses(t *testing.T) {
	r := run(t, load(t, `members 3 servers
lasts 1m
job up       at 10s  results rows
job down     after up  params n from up.rows
job booked   manually  params n
job repeated manually  params n
job file     manually  params n from size  watches /in/*
job message  manually  params n  listens orders
at 20s..30s run booked key k-* with n=*  every 10s
at 20s..30s run repeated key k due 40s with n=*  every 10s
at 20s put file /in/a on m2 takes 12s
at 20s put file /out/a on m2
at 20s put message orders with n=7
at 20s put message other with n=8`), 1, Options{})
	got := map[string][]string{}
	for _, p := range r.History.Processes {
		if n, has := p.Params["n"]; has {
			got[p.Job] = append(got[p.Job], n)
		}
	}
	want := map[string][]string{
		"down":     {"rows@1.0.1"},
		"booked":   {"1", "2"},
		"repeated": {"2"},
		"file":     {"12001"},
		"message":  {"7"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("values of n (-want +got):\n%s", diff)
	}
	if _, acked := r.History.Messages[0].Acked["message"]; !acked {
		t.Error("the message was not acknowledged")
	}
}
