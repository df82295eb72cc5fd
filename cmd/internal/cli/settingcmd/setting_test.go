package settingcmd

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/clitest"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// otherSettings has a value for each setting that is not its default.
var otherSettings = map[string]string{
	"zone": "Europe/Berlin", "history_max_age": "90d", "history_max_bytes": "1GiB", "misfire_after": "1m",
	"lost_after": "2m", "heartbeat_every": "2s", "max_clock_skew": "5s", "requests_max_age": "2h",
	"requests_kept": "60000", "compat": "dkron", "dkron_placement": "true", "notify_before": "true",
	"notify_after": "all", "notify_when": "failure,slow",
}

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

func TestEverySettingCanBeCompletedAndParsed(t *testing.T) {
	offered, _, _ := clitest.Run(t, Command(), "", "__complete", "setting", "set", "")
	for field := range reflect.TypeFor[api.ClusterConfig]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if _, err := parseSettings([]string{name, otherSettings[name]}); err != nil || !strings.Contains(offered, name) {
			t.Errorf("%s: %v; completion offers:\n%s", name, err, offered)
		}
	}
	values, _, _ := clitest.Run(t, Command(), "", "__complete", "setting", "set", "compat", "")
	if values != "none\ndkron\n:4\n" {
		t.Errorf("the values of compat: %q", values)
	}
}

func TestWrongSettingsAreExplained(t *testing.T) {
	for args, want := range map[string]string{
		"lost_aftr 1m":          "did you mean lost_after?",
		"colour red":            "expected one of timezone, ",
		"history_max_age=":      "setting reset history_max_age",
		"history_max_age 0s":    "expected more than 0",
		"history_max_bytes 512": "with its unit",
		"requests_kept many":    "expected a whole number",
		"dkron-placement maybe": "expected true or false",
		"zone=UTC timezone=CET": "timezone is given twice",
	} {
		if _, err := parseSettings(strings.Fields(args)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", args, err, want)
		}
	}
}
