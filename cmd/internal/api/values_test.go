package api_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/internal/check"
)

func TestTimeFormats(t *testing.T) {
	want := time.Date(2027, 1, 31, 8, 0, 0, 0, time.UTC)
	for _, text := range []string{
		"2027-01-31T08:00:00Z", "2027-01-31T09:00:00+01:00",
		"2027-01-31T09:00:00+0100", "2027-01-31T08:00", "2027-01-31T08:00Z",
		"2027-01-31 08:00:00Z", "2027-01-31 09:00:00 +0100",
		"2027-01-31 09:00:00+01:00", "2027-01-31 08:00:00", "2027-01-31 08:00",
	} {
		var got api.Time
		if err := got.UnmarshalText([]byte(text)); err != nil || !got.Equal(want) {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	for _, none := range []string{"null", `""`} {
		at, span := api.Time{want}, api.Duration(time.Hour)
		err := errors.Join(json.Unmarshal([]byte(none), &at), json.Unmarshal([]byte(`""`), &span))
		if err != nil || !at.IsZero() || span != 0 {
			t.Errorf("%s is %v, %v, %v", none, at, span, err)
		}
	}
	for at, text := range map[api.Time]string{{}: "", {want}: "2027-01-31T08:00:00Z"} { // as in queries
		if got, err := at.MarshalText(); err != nil || string(got) != text {
			t.Errorf("%v is written as %q, %v", at, got, err)
		}
	}
	err := json.Unmarshal([]byte("["+strings.Repeat("1,", 50)+"1]"), new(api.Time))
	if err == nil || len(err.Error()) > 200 {
		t.Errorf("a long list: %v", err)
	}
	for _, text := range []string{"31.01.2027", "2027-01-31T25:00", "01/02/2027 08:00"} {
		if err := new(api.Time).UnmarshalText([]byte(text)); err == nil {
			t.Errorf("%s: taken", text)
		}
	}
}

// JSON and YAML have numbers, lists and objects; the state and Dkron's clients have strings.
func TestOptionTypes(t *testing.T) {
	for name, test := range map[string]struct{ json, yaml, option, want string }{
		"a text":   {`{"timeout": "30"}`, `{timeout: "30"}`, "timeout", "30"},
		"a number": {`{"timeout": 30}`, `{timeout: 30}`, "timeout", "30"},
		"true":     {`{"debug": true}`, `{debug: true}`, "debug", "true"},
		"null":     {`{"body": null, "timeout": 1}`, `{body: null}`, "body", ""},
		"headers as an object": {
			`{"headers": {"B": 7, "A": "x, y"}}`, "{headers: {B: 7, A: 'x, y'}}", "headers", `["A: x, y","B: 7"]`,
		},
		"headers as a list": {
			`{"headers": ["B: 7", "A: x"]}`, "{headers: ['B: 7', 'A: x']}", "headers", `["B: 7","A: x"]`,
		},
		"headers without quotes": {
			`{"headers": [{"B": "7"}, {"A": "x"}]}`, "{headers: [B: 7, A: x]}", "headers", `["B: 7","A: x"]`,
		},
		"variables":            {`{"env": {"B": 7, "A": "x,y"}}`, "{env: {B: 7, A: 'x,y'}}", "env", "A=x,y,B=7"},
		"a value like another": {`{"env": {"A": "x,y=z"}}`, "{env: {A: 'x,y=z'}}", "env", `{"A":"x,y=z"}`},
		"codes":                {`{"expectCode": [200, "3xx"]}`, "{expectCode: [200, 3xx]}", "expectCode", "200,3xx"},
		"words":                {`{"command": ["echo", "a b"]}`, "{command: [echo, a b]}", "command", "echo 'a b'"},
		"a body":               {`{"body": {"a": [1, "<"]}}`, "", "body", `{"a":[1,"<"]}`},
	} {
		t.Run(name, func(t *testing.T) {
			var j api.Job
			unknown, err := definition.Decode([]byte(`{"name":"x","executor_config":`+test.json+`}`), &j)
			if err != nil || len(unknown) > 0 || j.ExecutorConfig[test.option] != test.want {
				t.Errorf("JSON: %v, unknown %v, got %q; want %q",
					err, unknown, j.ExecutorConfig[test.option], test.want)
			}
			if test.yaml == "" {
				return
			}
			jobs, err := definition.ParseFile("a.yml", []byte("name: x\nexecutor_config: "+test.yaml+"\n"))
			if err != nil || jobs[0].Job.ExecutorConfig[test.option] != test.want {
				t.Errorf("YAML: %v, unknown %v, got %v; want %q", err, unknown, jobs, test.want)
			}
		})
	}
}

func TestNotifyWhenAcceptsAString(t *testing.T) {
	for text, want := range map[string]int{`"failure"`: 1, `["failure","slow"]`: 2, `[]`: 0, `null`: 0} {
		var n api.Words
		if err := json.Unmarshal([]byte(text), &n); err != nil || len(n) != want || (want > 0 && n[0] != "failure") {
			t.Errorf("%s: %q, %v", text, n, err)
		}
	}
	if err := json.Unmarshal([]byte(`""`), new(api.Words)); err == nil {
		t.Error("an empty value is accepted")
	}
}

func TestProcessorOptionTypes(t *testing.T) {
	var j api.Job
	_, err := definition.Decode([]byte(`{"processors":{"files":{"forward":true},"log":null,"mine":{"to":["a"]}}}`), &j)
	if err != nil {
		t.Fatal(err)
	}
	if j.Processors["files"]["forward"] != "true" || j.Processors["mine"]["to"] != `["a"]` || len(j.Processors) != 3 {
		t.Errorf("%v", j.Processors)
	}
}

func TestInvalidOptionTypes(t *testing.T) {
	for body, want := range map[string]string{
		`{"executor_config": "date"}`:                            `line 1, column 21: executor_config: found a JSON string: expected an object of strings`,
		`{"executor_config": {"env": [1]}}`:                      `executor_config: env: an entry must be a string or an object`,
		`{"executor_config": {"headers": {"A": {"B": "C"}}}}`:    `executor_config: headers: "A": expected a string, a number, true or false`,
		`{"processors": {"log": {"forward": true}, "x": "yes"}}`: `processors: found a JSON string: expected an object of strings`,
	} {
		_, err := definition.Decode([]byte(body), new(api.Job))
		if check.CodeOf(err) != check.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot  %v\nwant %s", body, err, want)
		}
	}
}

func TestAgo(t *testing.T) {
	now := time.Date(2027, 1, 31, 8, 0, 0, 0, time.UTC)
	for age, want := range map[time.Duration]string{
		-time.Second:       "0s",
		59*time.Second + 1: "59s",
		time.Minute:        "1m",
		time.Hour - 1:      "59m",
		time.Hour:          "1h0m",
		24*time.Hour - 1:   "23h59m",
		24 * time.Hour:     "1d0h",
		50 * time.Hour:     "2d2h",
	} {
		if got := api.Ago(now.Add(-age), now); got != want {
			t.Errorf("%v ago is %s, want %s", age, got, want)
		}
	}
}
