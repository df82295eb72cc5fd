package settingcmd

import (
	"reflect"
	"strings"
	"testing"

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
