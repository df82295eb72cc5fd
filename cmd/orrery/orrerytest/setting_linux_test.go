package orrerytest

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// otherSettings has a value for each setting that is not its default.
var otherSettings = map[string]string{
	"zone": "Europe/Berlin", "history_max_age": "90d", "history_max_bytes": "1GiB", "misfire_after": "1m",
	"lost_after": "2m", "heartbeat_every": "2s", "max_clock_skew": "5s", "requests_max_age": "2h",
	"requests_kept": "60000", "compat": "dkron", "dkron_placement": "true", "notify_before": "true",
	"notify_after": "all", "notify_when": "failure,slow",
}

func TestSettingsThatChangeAtOnceAreAllKept(t *testing.T) {
	s := newMemorySession(t)
	defaults := s.do("setting list", `history_max_bytes +256MiB +256MiB`)
	var admins sync.WaitGroup
	for name, value := range otherSettings {
		admins.Go(func() {
			if _, err := s.try("", "setting set --yes "+name+" "+value, exit.OK, name+" is "+value); err != nil {
				t.Error(err)
			}
		})
	}
	admins.Wait()
	s.pipe("", "setting set zone=UTC lost_after=1s", exit.Usage, "times heartbeat_every")
	for name, value := range otherSettings {
		s.do("setting get "+name, "^"+value+"\n$")
	}
	s.do("setting reset --yes "+strings.Join(slices.Sorted(maps.Keys(otherSettings)), " "),
		`timezone is UTC \(was Europe/Berlin\)`)
	if got := s.do("setting list"); got != defaults {
		t.Errorf("after a reset:\n%s\nwant:\n%s", got, defaults)
	}
}
