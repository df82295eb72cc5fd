package main

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestAnotherZoneNamesTheJobsThatMove(t *testing.T) {
	utc, berlin := orrery.ClusterConfig{Zone: "UTC"}, orrery.ClusterConfig{Zone: "Europe/Berlin"}
	now := time.Date(2027, 1, 2, 3, 31, 0, 0, time.UTC)
	jobs := []api.Job{
		{Name: "soon", Schedule: "55 3 * * *"},
		{Name: "night", Schedule: "0 1-6 * * *"},
		{Name: "hourly", Schedule: "0 * * * *"},
		{Name: "own", Schedule: "55 3 * * *", Timezone: "UTC"},
		{Name: "off", Schedule: "55 3 * * *", Disabled: true},
	}
	got := append(
		settingsChange{utc, berlin, now}.jobEffects(jobs), settingsChange{berlin, utc, now}.jobEffects(jobs[:1])...)
	want := []string{
		"this changes the due times of 2 jobs:",
		"  soon: at 2027-01-03 02:55:00Z instead of 2027-01-02 03:55:00Z; it loses its execution for 2027-01-02",
		"  night: at 2027-01-03 00:00:00Z instead of 2027-01-02 06:00:00Z",
		"this changes the due times of 1 job:",
		"  soon: at 2027-01-02 03:55:00Z instead of 2027-01-03 02:55:00Z; it may run twice for 2027-01-02",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestSettingsAskBeforeALoss_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: a, schedule: "0 0 2 * * * 2100", command: "true"}`)
	s.do("job run a --wait")
	s.do("setting set history_max_age 90d")
	before := s.do("setting list")
	for command, effect := range map[string]string{
		"set history_max_age 6m":     "6 minutes instead of 90 days: this deletes 0 executions now\n.*no archive",
		"set history_max_age 1s":     "deletes 1 execution now",
		"reset history_max_age":      "30 days instead of 90 days",
		"set history_max_bytes 1MiB": "1MiB instead of 256MiB",
		"set requests_kept 5":        "the last 5 writes",
		"set timezone Europe/Berlin": "a: at 2100-01-01 01:00:00Z instead of 2100-01-01 02:00:00Z\n",
		"set dkron_placement true":   "a: on all matching members",
		"set compat dkron":           "a: on all matching members",
	} {
		s.poll(func() error { _, err := s.try("", "setting "+command, exitUsage, effect, "add --yes"); return err })
	}
	answer := func(typed string) int {
		args := strings.Fields("setting set history_max_age 6m --addr " + s.addr)
		return execute(t.Context(), args, typing(t, typed), io.Discard, io.Discard)
	}
	if answer("\n") != exitFailed || s.do("setting list") != before {
		t.Error("settings changed without consent")
	}
	answer("y\n")
	s.do("setting get history_max_age", "^6m\n")
	s.pipe("", "setting set timezone Europe/Berln", exitUsage, "Berln")
}
