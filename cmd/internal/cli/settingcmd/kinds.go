package settingcmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// setting describes a field of [api.ClusterConfig].
type setting struct {
	name        string
	kind        settingKind
	description string
}

var clusterSettings = []setting{
	{"timezone", textSetting, "time zone of jobs that set none"},
	{"history_max_age", spanSetting, "how long executions are kept at most"},
	{"history_max_bytes", sizeSetting, "size of the history of all jobs together"},
	{"misfire_after", spanSetting, "delay after which a due time counts as missed"},
	{"lost_after", spanSetting, "silence after which a member's attempts are lost"},
	{"heartbeat_every", spanSetting, "how often members report to the leader"},
	{"max_clock_skew", spanSetting, "how far a clock may be from the others"},
	{"requests_max_age", spanSetting, "how long a repeated write is recognized"},
	{"requests_kept", countSetting, "how many writes are remembered for that"},
	{"compat", choiceSetting("Compat"), "dkron: jobs follow Dkron's rules"},
	{"dkron_placement", switchSetting, "jobs run on all matching members"},
	{"notify_before", switchSetting, "call the members' webhooks before executions"},
	{"notify_after", choiceSetting("NotifyAfter"), "after which executions to call them"},
	{"notify_when", eventsSetting, "events to notify of; if unset, all but slow"},
}

// field returns the setting's name in the API.
func (s setting) field() string {
	if s.name == "timezone" {
		return "zone"
	}
	return s.name
}

func (s setting) valueIn(all client.Settings) string { return s.kind.format(all[s.field()]) }

func defaultSettings() client.Settings {
	data, _ := json.Marshal(api.FromConfig(job.ClusterConfig{}.WithDefaults())) // every field can be encoded
	return valueOrZero[client.Settings](data)
}

// valueOrZero decodes JSON and ignores errors, so absent data gives the zero value.
func valueOrZero[T any](data []byte) (value T) {
	_ = json.Unmarshal(data, &value)
	return value
}

// settingKind converts between the text that people type and the JSON of the API.
type settingKind struct {
	parse   func(text string) (any, error)
	format  func(data []byte) string
	choices []string // the values that a shell offers; nil if there is no fixed list
}

// errNotPositive rejects a duration of 0 or less. A user may mean "no limit" by 0, but the API would take it for the
// default.
var errNotPositive = errors.New("expected more than 0; for the default, use orrery setting reset")

var textSetting = settingKind{
	parse:  func(text string) (any, error) { return text, nil },
	format: valueOrZero[string],
}

var spanSetting = settingKind{
	parse: func(text string) (any, error) {
		d, err := schedule.ParseDuration(text)
		if err == nil && d <= 0 {
			err = errNotPositive
		}
		return api.Duration(d), err
	},
	format: func(data []byte) string { return api.FormatDays(time.Duration(valueOrZero[api.Duration](data))) },
}

var sizeSetting = settingKind{
	parse: func(text string) (any, error) {
		n, err := placement.ParseAmount(text)
		if err == nil && n < 1<<20 && strings.Trim(text, "0123456789") == "" {
			// A small number without a unit is probably meant as MiB. A limit of 512 bytes would erase the history.
			err = fmt.Errorf("%q: expected a size with its unit, such as 512MiB", text)
		}
		return n, err
	},
	format: func(data []byte) string { return api.FormatExactSize(valueOrZero[int64](data)) },
}

var countSetting = settingKind{
	parse: func(text string) (any, error) {
		n, err := strconv.Atoi(text)
		if err != nil || n <= 0 {
			return nil, fmt.Errorf("%q: expected a whole number above 0", text)
		}
		return n, nil
	},
	format: func(data []byte) string { return strconv.Itoa(valueOrZero[int](data)) },
}

var switchSetting = settingKind{
	parse:   func(text string) (any, error) { return text == "true", checkChoice(text, "true", "false") },
	format:  func(data []byte) string { return strconv.FormatBool(valueOrZero[bool](data)) },
	choices: []string{"true", "false"},
}

var eventsSetting = settingKind{
	parse:   func(text string) (any, error) { return strings.Split(strings.ReplaceAll(text, " ", ""), ","), nil },
	format:  func(data []byte) string { return strings.Join(valueOrZero[[]string](data), ",") },
	choices: command.EnumOf[api.ClusterConfig]("NotifyWhen"),
}

// choiceSetting returns the kind for a field of [api.ClusterConfig] that takes one of a fixed list of words. An unset
// field is shown as the first word.
func choiceSetting(field string) settingKind {
	choices := command.EnumOf[api.ClusterConfig](field)
	return settingKind{
		parse:   func(text string) (any, error) { return text, checkChoice(text, choices...) },
		format:  func(data []byte) string { return cmp.Or(valueOrZero[string](data), choices[0]) },
		choices: choices,
	}
}

func checkChoice(text string, choices ...string) error {
	if slices.Contains(choices, text) {
		return nil
	}
	return fmt.Errorf("%q: expected %s", text, check.OrList(choices))
}
