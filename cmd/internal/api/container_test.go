package api

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

func TestAListIsAContainersArguments(t *testing.T) {
	set, _ := option.OfExecutor(option.ExecutorDocker)
	for _, list := range [][]string{
		{"set", "a"},
		{"if=/dev/zero", "of=x"},
		{"x", "#", "it's"},
		{"x", "a\r\nb", "c\r"},
		{"x", "$HOME", "*", "", "~", "a|b"},
		{"", "x"},
	} {
		text, _ := json.Marshal(map[string]any{"image": "x", "command": list})
		var o Options
		err := json.Unmarshal(text, &o)
		if got, _ := set.Read(o).Words("command"); err != nil || !slices.Equal(got, list) {
			t.Errorf("%q became %q: %v", list, got, err)
		}
	}
}

func TestArgumentsAreChecked(t *testing.T) {
	for options, want := range map[string]string{
		`"args": ["$customer", "${ORRERY_DATE}", "$$HOME", "5$", 3]`: "",
		`"args": ["$custmer"]`:                      `"$custmer" has no value`,
		`"args": ["${customer:-x}"]`:                "has no value",
		`"args": ["$token"]`:                        "secret parameter token",
		`"args": ["secret://db"]`:                   "put it in env",
		`"args": [["a"]]`:                           "expected a list of strings",
		`"args": ["a"], "command": "b"`:             "only one",
		`"entrypoint": "a", "command": "b | c"`:     "write args",
		`"entrypoint": "a", "command": "set b"`:     "",
		`"entrypoint": "a", "command": "$customer"`: "write args",
	} {
		var o Options
		if err := json.Unmarshal([]byte(`{"image": "x", `+options+`}`), &o); err != nil {
			t.Fatal(err)
		}
		err := job.Job{
			Executor:       option.ExecutorDocker,
			ExecutorConfig: o,
			Params:         job.Params{"customer": {}, "token": {Secret: true}},
		}.CheckOptions()
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", options, err, want)
		}
	}
}

// A supervisor may take over a container from the journal of release 1.3.0.
func TestTheGuardOfAFormerAttemptIsRemoved(t *testing.T) {
	config := Options{"image": "x", "args": "a", "pull": "upgrade this member for args; always"}
	if filled, err := option.Fill(option.ExecutorDocker, config, nil, nil); err != nil || filled["pull"] != "always" {
		t.Errorf("got %v, %v", filled, err)
	}
}
