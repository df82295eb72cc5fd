package job

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

type valueMap = map[string]string

// wantProblem checks that err is Invalid and contains want, or that it is nil if want is "".
func wantProblem(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") ||
		(err != nil && (check.CodeOf(err) != check.Invalid || !strings.Contains(err.Error(), want))) {
		t.Errorf("got the error %v, want %q", err, want)
	}
}

func TestValuesOfARequestAreChecked(t *testing.T) {
	ps := Params{
		"customer": {Type: ParamNumber},
		"format":   {Choices: []string{"pdf", "xml"}, Default: new("pdf")},
		"dry":      {Type: ParamBoolean, Default: new("false")},
		"until":    {Type: ParamDate, Default: new("")},
		"note":     {Default: new("")},
		"pin":      {Type: ParamNumber, Secret: true, Default: new("")},
	}
	for body, want := range map[string]string{
		`{"customer": 42}`: "",
		`{"customer": "-4.5e3", "dry": true, "until": "2027-05-06", "format": null}`: "",
		`{"customer": 1, "until": ""}`:           "",
		``:                                       "parameter customer: missing: expected a number",
		`{"custmer": 42}`:                        "did you mean customer?",
		`{"customer": 1, "": "x"}`:               "no such parameter",
		`{"customer": "42; rm"}`:                 `parameter customer "42; rm": expected a number`,
		`{"customer": ""}`:                       "expected a number",
		`{"customer": "1\n"}`:                    "expected a number",
		`{"customer": 1, "format": "doc"}`:       "expected pdf or xml",
		`{"customer": 1, "dry": "yes"}`:          "expected true or false",
		`{"customer": 1, "until": "2027-02-30"}`: "expected a date",
		`{"customer": 1, "note": "a\u0000"}`:     "NUL",
		`{"customer": 1, "pin": "hidden"}`:       "parameter pin: expected a number",
		`[42]`:                                   "expected a JSON object",
		`null`:                                   "parameter customer: missing",
		`{"customer": 1} {}`:                     "expected one JSON object",
		`{"customer": 1, "note": "` + strings.Repeat("x", MaxValueBytes) + `"}`: "too long",
	} {
		values, err := ParseValues([]byte(body))
		if err == nil {
			err = ps.Check(Given{Values: values})
		}
		wantProblem(t, err, want)
	}
	wantProblem(t, Params{}.Check(Given{Sealed: map[string][]byte{"pin": {1}}}), "the job has no params")
	wantProblem(t, Params{"a": {}}.Check(Given{Values: valueMap{"customer": "1"}}), "expected a")
}

func TestTheNearestValueCounts(t *testing.T) {
	parents := []Parent{
		{
			Job:       "import",
			Execution: 41,
			Outcome:   execution.OutcomeFailed,
			ExitCode:  3,
			Results:   valueMap{"rows": "12", "free": `{"web1.example.com":"80"}`},
		},
		{
			Job:       "import.eu",
			Execution: 42,
			Outcome:   execution.OutcomeSucceeded,
			Results:   valueMap{"rows": "7", "file": "a.csv"},
			Output:    []byte("{\"id\": 9007199254740993, \"tags\": [\"a\", \"b\"]}\n"),
		},
	}
	root := Given{
		Values: valueMap{"rows": "1", "customer": "42", "asked": "root", "other": "x"},
		Sealed: map[string][]byte{"token": {1}},
	}
	given := Given{Values: valueMap{"asked": "here", "gone": "x"}}
	for _, c := range []struct {
		name  string
		param Param
		want  string // the value, or the error
	}{
		{"asked", Param{From: "rows"}, "asked=here"},
		{"rows", Param{Default: new("0")}, "rows=12 from import 41"},
		{"file", Param{}, "file=a.csv from import.eu 42"},
		{"customer", Param{Default: new("0")}, "customer=42 from the first run of the chain"},
		{"token", Param{Type: ParamNumber}, "token=[redacted] from the first run of the chain"},
		{"file", Param{Secret: true}, "file=[redacted] from import.eu 42"},
		{"format", Param{Default: new("pdf")}, "format=pdf by default"},
		{"n", Param{From: "import.eu.rows"}, "n=7 from import.eu 42"},
		{"n", Param{From: "import.exit_code"}, "n=3 from import 41"},
		{"outcome", Param{}, "outcome=failed from import 41"},
		{"n", Param{From: "import.eu.output.id"}, "n=9007199254740993 from import.eu 42"},
		{"n", Param{From: "output.tags.1"}, "n=b from import.eu 42"},
		{"n", Param{From: "free.web1.example.com"}, "n=80 from import 41"},
		{
			"n",
			Param{From: "import.file"},
			"parameter n: missing: no job in needs has the result import.file, and there is no default",
		},
		{
			"file",
			Param{Type: ParamNumber, Default: new("0")},
			`parameter file from import.eu 42: "a.csv": expected a number`,
		},
	} {
		values, err := Params{c.name: c.param}.Resolve(given, root, parents)
		got := fmt.Sprint(err)
		if err == nil && len(values) == 1 {
			got = values[0].String()
		}
		if got != c.want {
			t.Errorf("%s %+v: got %s, want %s", c.name, c.param, got, c.want)
		}
	}
	_, err := Params{}.Resolve(Unfit(errors.New("not JSON")), Given{}, nil)
	wantProblem(t, err, "not JSON")
}

func TestSecretValuesTravelSealed(t *testing.T) {
	ps := Params{"pin": {Secret: true}, "user": {}}
	seal := func(name, value string) ([]byte, error) { return []byte(name + "/" + value), nil }
	given, err := ps.Seal(valueMap{"pin": "1234", "user": "ann"}, seal)
	if err != nil || !maps.Equal(given.Values, valueMap{"user": "ann"}) ||
		string(given.Sealed["pin"]) != "param:pin/1234" {
		t.Fatalf("got %+v, %v", given, err)
	}
	wantProblem(t, ps.Check(given), "")
	given.Sealed["pin"] = make([]byte, 2*MaxValueBytes)
	wantProblem(t, ps.Check(given), "too long")
	if option.CheckSecretName(option.SealedName("pin")) == nil {
		t.Error("a secret could have the name of a sealed value")
	}
	_, err = ps.Seal(valueMap{"pin": ""}, func(string, string) ([]byte, error) { return nil, check.Invalidf("no key") })
	wantProblem(t, err, "no key")
}

func TestValuesOfACall(t *testing.T) {
	commit, optional := Params{"commit": {From: "head_commit.id"}}, Params{"n": {Type: ParamNumber, Default: new("1")}}
	for _, c := range []struct {
		params  Params
		body    string
		want    valueMap
		problem string
	}{
		{
			commit,
			`{"ref": "main", "head_commit": {"id": "abc"}, "commits": "` + strings.Repeat("x", 1<<20) + `"}`,
			valueMap{"commit": "abc"},
			"",
		},
		{commit, `{"head_commit": null}`, nil, "expected text at head_commit.id in the body"},
		{Params{"first": {From: "0"}}, `[ {"a": 1.50} ]`, valueMap{"first": `{"a":1.50}`}, ""},
		{Params{"all": {From: "."}, "n": optional["n"]}, "plain text", valueMap{"all": "plain text"}, ""},
		{Params{"all": {From: "."}}, "\xff", nil, "not UTF-8"},
		{optional, ``, nil, ""},
		{optional, `{"n": 2`, nil, "the body is not JSON"},
		{optional, `{"n": "two"}`, nil, "expected a number"},
		{nil, `anything`, nil, ""},
	} {
		got, err := c.params.Extract([]byte(c.body))
		wantProblem(t, err, c.problem)
		if !maps.Equal(got, c.want) {
			t.Errorf("%.40s: got %v, want %v", c.body, got, c.want)
		}
	}
}

func TestParametersThatGetAnotherValueAreWarnedOf(t *testing.T) {
	chained := func(name, from string) Job {
		return Job{Needs: []Need{{Job: "load"}}, Params: Params{name: {From: from}}}
	}
	watching := func(params Params) Job {
		return Job{
			Triggers:       []Trigger{{Kind: option.TriggerFile}},
			Params:         params,
			ExecutorConfig: valueMap{"command": `wc "${path}"`},
		}
	}
	for _, c := range []struct {
		job  Job
		want string
	}{
		{chained("output", ""), "write from: load.output"},
		{chained("output", "load.output"), ""},
		{chained("n", "output.n"), ""},
		{watching(nil), "$path is empty"},
		{watching(Params{"path": {}}), ""},
	} {
		got := strings.Join(c.job.warnParams(), "")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%v: got %q, want %q", c.job.Params, got, c.want)
		}
	}
}

func TestAValueDoesNotChooseTheRoute(t *testing.T) {
	for address, want := range map[string]string{
		`https://h/c/{{param "v"}}/orders`:        "parameter v puts / into its path",
		`{{secret "base"}}/c/x{{param "v"}}/?a=b`: "parameter v puts / into its path",
		`https://h/files/{{param "v"}}?to=/x`:     "parameter v puts / into its path",
		`https://h/c?v={{param "v"}}&to=/x`:       "",
		`https://{{param "v"}}/orders`:            "",
	} {
		_, err := option.Fill(
			option.ExecutorHTTP, valueMap{"url": address}, valueMap{"base": "https://h"}, valueMap{"v": "42/delete"},
		)
		wantProblem(t, err, want)
	}
}

func TestAValueDoesNotLeaveASegmentOut(t *testing.T) {
	for address, want := range map[string]string{
		`https://h/customers/{{param "v"}}`:    "parameter v leaves a segment out of its path",
		`https://h/c/{{param "v"}}/orders?a=b`: "parameter v leaves a segment out of its path",
		`https://h/report{{param "v"}}/orders`: "",
		`https://h/c?v={{param "v"}}`:          "",
	} {
		for _, value := range []string{"", "."} {
			_, err := option.Fill(option.ExecutorHTTP, valueMap{"url": address}, nil, valueMap{"v": value})
			wantProblem(t, err, want)
		}
	}
}

func TestResultsAreLinesOrOneObject(t *testing.T) {
	for content, want := range map[string]valueMap{
		"":                                  nil,
		"rows=     12\r\n\nurl=a?b=c\nx=\n": {"rows": "12", "url": "a?b=c", "x": ""},
		"n=1\nn=2":                          {"n": "2"},
		"\n{\"text\": \"a\\nb\", \"n\": 1}": {"text": "a\nb", "n": "1"},
	} {
		if got, err := ParseResults([]byte(content)); err != nil || !maps.Equal(got, want) {
			t.Errorf("%q: got %v, %v", content, got, err)
		}
	}
	var many strings.Builder
	for i := range MaxValues + 1 {
		fmt.Fprintf(&many, "n%d=1\n", i)
	}
	for content, want := range map[string]string{
		"text=first\nsecond line\n": "line 2: expected name=value; for values of several lines",
		"=1":                        "line 1",
		"{\"a\": 1}\n{\"b\": 2}":    "expected one JSON object",
		`{"a b": 1}`:                "expected a name",
		"a=\xff":                    "not UTF-8",
		"a=" + strings.Repeat("x", MaxValueBytes): "too long",
		many.String(): "51 values",
	} {
		_, err := ParseResults([]byte(content))
		wantProblem(t, err, want)
	}
}

func TestMergedResultsHaveEachMemberWholeOrNotAtAll(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		results := rapid.MapOfN(
			rapid.StringMatching(`[a-z]{1,2}`),
			rapid.StringOfN(rapid.RuneFrom([]rune("a\"}\\,é")), 0, 300, -1),
			1,
			20,
		)
		byMember := rapid.MapOfN(rapid.StringMatching(`web[0-9.]{1,3}`), results, 1, 30).Draw(t, "results")
		merged, leftOut := MergeResults(byMember)
		if err := CheckResults(merged); err != nil {
			t.Fatal(err)
		}
		if len(byMember) == 1 && sizeOf(slices.Collect(maps.Values(byMember))[0]) < 500 && leftOut != nil {
			t.Fatal("small results were left out")
		}
		for member, own := range byMember {
			for name, want := range own {
				var object valueMap
				_ = json.Unmarshal([]byte(merged[name]), &object)
				if got, found := object[member]; found == slices.Contains(leftOut, member) || (found && got != want) {
					t.Fatalf("%s of %s: got %q, want %q; left out: %v", name, member, got, want, leftOut)
				}
			}
		}
	})
}

func TestNoValueEscapesItsPlaceOrNamesASecret(t *testing.T) {
	config := valueMap{
		"url":     `https://h/r?v={{param "v"}}&k={{secret "k"}}`,
		"body":    `{"v": "{{param "v"}}"}`,
		"headers": `X-V: {{param "v"}}`,
		"plain":   `{{param "v"}}`,
	}
	pieces := rapid.SampledFrom([]string{
		`{{secret "k"}}`, "secret://k", `{{param "v"}}`, `"`, `\`, "&k=", "#", ", X-W: ", "a", "/../",
	})
	rapid.Check(t, func(t *rapid.T) {
		v := strings.Join(rapid.SliceOfN(pieces, 1, 4).Draw(t, "pieces"), "") + "z"
		filled, err := option.Fill(option.ExecutorHTTP, config, valueMap{"k": "hidden"}, valueMap{"v": v})
		if err != nil {
			t.Fatal(err)
		}
		address, _ := url.Parse(filled["url"])
		var body valueMap
		_ = json.Unmarshal([]byte(filled["body"]), &body)
		http, _ := option.OfExecutor(option.ExecutorHTTP)
		headers := http.Read(filled).Headers("headers")
		if address.Query().Get("v") != v || address.Query().Get("k") != "hidden" ||
			!maps.Equal(body, valueMap{"v": v}) || len(headers) != 1 || headers[0].Value != v || filled["plain"] != v {
			t.Fatalf("%q gave %q", v, filled)
		}
	})
	_, err := option.Fill(
		option.ExecutorHTTP, valueMap{"url": `https://h/reports/{{param "v"}}`}, nil, valueMap{"v": "../admin"},
	)
	wantProblem(t, err, "puts .. into its path")
	if filled, err := option.FillSecrets(option.ExecutorHTTP, config, valueMap{"k": "x"}); err != nil ||
		filled["body"] != config["body"] {
		t.Errorf("a job without parameters lost its text: %v, %v", filled, err)
	}
	names := (Job{Executor: option.ExecutorHTTP, ExecutorConfig: config}).SecretNames()
	if !slices.Equal(names, []string{"k"}) {
		t.Errorf("it names the secrets %q", names)
	}
}

func TestDefinitionsOfParametersTriggersAndUses(t *testing.T) {
	param := func(name string, p Param) func(*Job) { return func(j *Job) { j.Params = Params{name: p} } }
	trigger := func(kind string, options valueMap) func(*Job) {
		return func(j *Job) { j.Triggers = append(j.Triggers, Trigger{kind, options}) }
	}
	withOption := func(name, text string) func(*Job) { return func(j *Job) { j.ExecutorConfig[name] = text } }
	for _, c := range []struct {
		change func(*Job)
		want   string
	}{
		{func(*Job) {}, ""},
		{func(j *Job) { j.Schedule = "@manually" }, ""},
		{func(j *Job) { j.Schedule = "@daily" }, "params.path.default: missing: scheduled runs get no values"},
		{func(j *Job) { j.Params = nil }, "schedule: missing"},
		{param("PATH", Param{}), "lower-case"},
		{param("date", Param{}), "every run has a date"},
		{param("n", Param{Type: 9}), "params.n.type 9"},
		{param("n", Param{Type: ParamNumber, Default: new("x")}), `params.n.default "x": expected a number`},
		{param("n", Param{Type: ParamNumber, Choices: []string{"x"}}), `params.n.choices "x"`},
		{param("n", Param{Choices: []string{"a"}, Default: new("b")}), "expected a"},
		{param("n", Param{Secret: true, Default: new("x")}), "a secret parameter may only"},
		{param("n", Param{From: "items[0]"}), "expected a path"},
		{param("n", Param{From: ".id"}), "expected a path"},
		{param("n", Param{About: "\xff"}), "not UTF-8"},
		{withOption("env", `A={{param "path"}},B={{param "date"}}`), ""},
		{withOption("payload", `{{param "path"}}`), ""},
		{withOption("env", `A={{param "pth"}}`), "did you mean path?"},
		{withOption("env", `A={{ param "path" }}`), "malformed reference"},
		{withOption("command", `load {{param "path"}}`), "could run as code"},
		{withOption("cwd", `{{param "path"}}`), "cannot contain a parameter"},
		{trigger("call", valueMap{"call": "secret://github"}), ""},
		{trigger("call", valueMap{"call": "hidden"}), "triggers: call: expected secret://NAME"},
		{trigger("file", valueMap{"file": "/in/*/a?.csv", "settle": "0", "min_size": "0"}), ""},
		{trigger("file", valueMap{"file": "in/*.csv"}), "expected an absolute path"},
		{trigger("file", valueMap{"file": "/in/[a"}), "expected an absolute path"},
		{trigger("file", valueMap{"file": "/in/**/a"}), "** is not supported"},
		{trigger("file", valueMap{"file": "/in/a", "setle": "1s"}), "did you mean settle?"},
		{func(j *Job) { param("n", Param{})(j); trigger("file", valueMap{"file": "/a"})(j) }, "a file only gives"},
		{func(j *Job) {
			trigger("file", valueMap{"file": "/a"})(j)
			j.Triggers = append(j.Triggers, j.Triggers[0])
		}, "listed twice"},
		{trigger("kafka", valueMap{"brokerAddress": "k:9092", "topic": "orders", "tlsEnable": "true"}), ""},
		{trigger("kafka", valueMap{"brokerAddress": "k:9092"}), "triggers: kafka: topic: missing"},
		{
			trigger("nats", valueMap{"url": "secret://nats", "subject": `{{param "path"}}`}),
			"cannot refer to a parameter",
		},
		{
			trigger("rabbitmq", valueMap{"url": "amqp://r", "queue.name": "q", "tlsRootCAsFile": "/ca"}),
			"does not use TLS",
		},
		{trigger("sqs", nil), "expected call, file"},
		{func(j *Job) { j.Uses = map[string]int64{"db1": 0} }, "uses.db1 0: expected 1 to"},
		{func(j *Job) { j.PauseAfter = -1 }, "pause_after -1"},
		{func(j *Job) { j.Notify = Notify{AlertAfterFailures: 1000, AlertAfter: 720 * time.Hour} }, ""},
		{func(j *Job) { j.Notify.AlertAfterFailures = 1001 }, "notify.alert_after_failures 1001: must be at most 1000"},
		{func(j *Job) { j.Notify.AlertAfterFailures = -1 }, "notify.alert_after_failures -1"},
		{func(j *Job) { j.Notify.AlertAfter = 721 * time.Hour }, "must be at most 30 days"},
		{func(j *Job) { j.Notify.AlertAfter = -time.Second }, "notify.alert_after -1s"},
	} {
		j := Job{
			Name:           "load",
			Params:         Params{"path": {}},
			Executor:       option.ExecutorShell,
			ExecutorConfig: valueMap{"command": `load "$path"`},
		}
		c.change(&j)
		err := j.Validate(ClusterConfig{})
		if err == nil {
			err = j.CheckOptions()
		}
		wantProblem(t, err, c.want)
	}
}

func TestAValueThatReachesASecondShellIsWarnedOf(t *testing.T) {
	for command, want := range map[string]string{
		`load "$path"`:                        "",
		`ssh db1 load "$path"`:                "ssh",
		`sudo /bin/bash -c "load ${path}"`:    "bash -c",
		"true\neval $path":                    "eval",
		`x=$(ssh db1 "wc $path")`:             "ssh",
		`sh -c 'load "$path"'`:                "",
		`sh -c 'load "$1"' - "$path"`:         "",
		`ssh db1 load "$rows" "$pathname"`:    "",
		`ssh db1 true && load "$path"`:        "",
		`echo "$path" | ssh db1 'xargs load'`: "",
	} {
		j := Job{
			Name:           "load",
			Params:         Params{"path": {}, "rows": {Type: ParamNumber}},
			Executor:       option.ExecutorShell,
			ExecutorConfig: valueMap{"command": command},
		}
		got := strings.Join(j.Warnings(ClusterConfig{}, schedule.NewDate(2027, 1, 1).Start(time.UTC)), "\n")
		if (got == "") != (want == "") ||
			(want != "" && !strings.HasPrefix(got, "command: "+want+" reads the value of $path as code")) {
			t.Errorf("%s: got %q, want one about %q", command, got, want)
		}
	}
	for command, want := range map[string]bool{
		`remind id=$customer`:      true,
		`remind '$customer'`:       false,
		`mongo --eval a$customers`: false,
	} {
		if _, got := option.NeedsShellWith(command, []string{"customer"}); got != want {
			t.Errorf("%s needs a shell: %t", command, got)
		}
	}
}

func TestPasswordsOfTriggersAreHidden(t *testing.T) {
	j := Job{Triggers: []Trigger{
		{option.ExecutorRabbitMQ, valueMap{"url": "amqp://ann:hidden@r/", "queue.name": "orders"}},
		{option.ExecutorNATS, valueMap{"url": "nats://n", "subject": "a", "password": "secret://nats"}},
		{option.TriggerCall, valueMap{option.TriggerCall: "secret://github"}},
	}}
	shown := j.ForReaders()
	text := fmt.Sprint(shown.Triggers[0].Options, j.Triggers)
	if strings.Contains(text, "hidden") || !shown.Triggers[2].Equal(j.Triggers[2]) {
		t.Errorf("shown: %s, %v", text, shown.Triggers[2].Options)
	}
	wantProblem(t, shown.CheckShown(), `triggers["url"]: contains [redacted]`)
	wantProblem(t, j.CheckShown(), "")
	if !slices.Equal(j.SecretNames(), []string{"github", "nats"}) ||
		!slices.Equal(j.CallSecrets(), []string{"github"}) {
		t.Errorf("secrets %q, of calls %q", j.SecretNames(), j.CallSecrets())
	}
}

func TestHideResults(t *testing.T) {
	mask := func(text string, more []string) string {
		for _, secret := range append(more, "hunter2") {
			if len(secret) >= 6 {
				text = strings.ReplaceAll(text, secret, "[redacted]")
			}
		}
		return text
	}
	results := map[string]string{
		"rows": "12",
		"url":  "a:hunter2@b",
		"pin":  "12",
		"conn": `{"port":1,"key":"abcdefg"}`,
		"bad":  `{"hunter2":1}`,
	}
	shown, hidden := HideResults(results, []string{"pin", "conn.key", "absent"}, mask)
	got := fmt.Sprint(shown)
	if got != `map[bad:{"[redacted]":1} conn:{"port":1,"key":"[redacted]"} pin:[redacted] rows:12 url:a:[redacted]@b]` {
		t.Errorf("shown: %s", got)
	}
	if got := fmt.Sprint(hidden); got != `map[bad:{"hunter2":1} conn:{"port":1,"key":"abcdefg"} conn.key:abcdefg pin:12 url:a:hunter2@b]` {
		t.Errorf("hidden: %s", got)
	}
	deep := strings.Repeat("[", 2000) + `"hunter2"` + strings.Repeat("]", 2000)
	_, hidden = HideResults(map[string]string{"a": deep}, nil, mask)
	if sizeOf(hidden) > maxHiddenBytes || hidden["a"] != deep {
		t.Errorf("%d bytes are hidden", sizeOf(hidden))
	}
}

func TestAChangedResultFailsItsRun(t *testing.T) {
	parent := Parent{
		Job:     "a",
		Outcome: execution.OutcomeSucceeded,
		Output:  []byte(`{"token":"[redacted]"}`),
		Results: map[string]string{"url": "a:[redacted]@b", "conn": "[redacted]", "pin": "[redacted]"},
		Sealed:  map[string][]byte{"pin": {1}},
	}
	none := ""
	for want, params := range map[string][]Param{
		"only jobs of the same scope": {{From: "url"}, {From: "conn.port", Default: &none}},
		"write it to $ORRERY_RESULTS": {{From: "a.output.token"}},
		"type cannot be checked":      {{From: "pin", Type: ParamNumber}},
		"<nil>": {
			{From: "a.output"},
			{From: "pin"},
			{From: "pin", Type: ParamNumber, Secret: true},
			{From: "output.id", Default: &none},
		},
	} {
		for _, p := range params {
			_, err := (Params{"v": p}).Resolve(Given{}, Given{}, []Parent{parent})
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%+v: got %v, want %s", p, err, want)
			}
		}
	}
}

func TestWhichValuesMayHaveASlashWithinAPath(t *testing.T) {
	config := map[string]string{"url": `http://h/repos/{{param "v"}}/dispatches`}
	for name, c := range map[string]struct {
		param  Param
		passes bool
	}{
		"by default":          {},
		"allowed":             {param: Param{Slash: SlashAllow}, passes: true},
		"refused":             {param: Param{Slash: SlashRefuse}},
		"a number":            {param: Param{Type: ParamNumber}},
		"choices without one": {param: Param{Choices: []string{"a"}}},
		"choices with one":    {param: Param{Choices: []string{"a/b"}}},
	} {
		j := Job{Params: Params{"v": c.param}, Executor: option.ExecutorHTTP, ExecutorConfig: config}
		fill := func(value string) error {
			_, err := option.FillAllowing(j.Executor, config, nil, map[string]string{"v": value}, SlashParams(j))
			return err
		}
		if err := fill("acme/shop"); (err == nil) != c.passes {
			t.Errorf("%s: error %v", name, err)
		}
		if fill("../admin") == nil {
			t.Errorf("%s: a value leads out of its folder", name)
		}
	}
}
