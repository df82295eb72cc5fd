package orrerytest

import (
	"io"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestSettingsAskBeforeALoss(t *testing.T) {
	s := newMemorySession(t)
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
		s.poll(func() error { _, err := s.try("", "setting "+command, exit.Usage, effect, "add --yes"); return err })
	}
	answer := func(typed string) int {
		args := strings.Fields("setting set history_max_age 6m --addr " + s.addr)
		return runWith(t.Context(), args, typing(t, typed), io.Discard, io.Discard)
	}
	if answer("\n") != exit.Failed || s.do("setting list") != before {
		t.Error("settings changed without consent")
	}
	answer("y\n")
	s.do("setting get history_max_age", "^6m\n")
	s.pipe("", "setting set timezone Europe/Berln", exit.Usage, "Berln")
}
