package api_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

var (
	names = rapid.StringMatching(`[a-zA-Z][a-zA-Z0-9_.-]{0,12}`)
	texts = rapid.SampledFrom([]string{
		"", "x", "line\nbreak", "quote \" and : colon", "- dash", "true", "12", "null", "Ünï", "# no comment",
	})
	pairs = rapid.MapOfN(names, texts, 0, 3)
	spans = rapid.SampledFrom([]time.Duration{
		0, time.Nanosecond, 1500 * time.Millisecond, time.Second, 90 * time.Minute, 1000 * time.Hour,
	})
	instants = rapid.Custom(func(t *rapid.T) time.Time {
		if rapid.Bool().Draw(t, "none") {
			return time.Time{}
		}
		return time.Unix(
			rapid.Int64Range(1, 4e9).Draw(t, "seconds"),
			rapid.Int64Range(0, 999_999_999).Draw(t, "nanos"),
		).UTC()
	})
)

func enum[W ~uint8](t *rapid.T, most W, what string) W {
	return W(rapid.Uint8Range(0, uint8(most)).Draw(t, what))
}

// anyJob draws a job that is valid or nearly so.
func anyJob(t *rapid.T) job.Job {
	j := job.Job{
		Name:        names.Draw(t, "name"),
		DisplayName: texts.Draw(t, "display name"),
		Description: texts.Draw(t, "description"),
		Owner:       texts.Draw(t, "owner"),
		OwnerEmail:  texts.Draw(t, "email"),
		Schedule: rapid.SampledFrom([]string{"", "@manually", "@every 90s", "0 30 2 * * *", "~ ~ * * *"}).
			Draw(t, "schedule"),
		Timezone:       rapid.SampledFrom([]string{"", "UTC", "Europe/Berlin"}).Draw(t, "zone"),
		DST:            schedule.DST{Gap: enum(t, schedule.GapSkip, "gap"), Repeat: enum(t, schedule.RepeatBoth, "repeat")},
		StartsAt:       instants.Draw(t, "starts"),
		ExpiresAt:      instants.Draw(t, "expires"),
		Disabled:       rapid.Bool().Draw(t, "disabled"),
		Ephemeral:      rapid.Bool().Draw(t, "ephemeral"),
		Tags:           pairs.Draw(t, "tags"),
		Metadata:       pairs.Draw(t, "metadata"),
		Labels:         pairs.Draw(t, "labels"),
		Targets:        enum(t, placement.TargetsAll, "targets"),
		Overlap:        enum(t, job.OverlapReplace, "overlap"),
		Misfire:        enum(t, schedule.MisfireAll, "misfire"),
		MisfireWindow:  spans.Draw(t, "window"),
		MisfireMax:     rapid.IntRange(0, 99).Draw(t, "most"),
		Timeout:        spans.Draw(t, "timeout"),
		StartDeadline:  spans.Draw(t, "start deadline"),
		Deadline:       spans.Draw(t, "deadline"),
		OnLost:         enum(t, job.OnLostWait, "on lost"),
		Delivery:       enum(t, job.DeliveryAtLeastOnce, "delivery"),
		Join:           enum(t, job.JoinAny, "join"),
		Executor:       "a plugin",
		ExecutorConfig: pairs.Draw(t, "config"),
		History:        rapid.IntRange(0, 99).Draw(t, "history"),
	}
	switch j.Overlap {
	case job.OverlapAllow:
		j.MaxParallel = rapid.IntRange(0, 9).Draw(t, "parallel")
	case job.OverlapQueue:
		j.QueueLimit, j.QueueKeep = rapid.IntRange(0, 9).Draw(t, "limit"), enum(t, job.QueueKeepLatest, "keep")
	}
	j.Retry = job.Retry{
		Max:  rapid.IntRange(0, 9).Draw(t, "retries"),
		On:   enum(t, job.RetryOnLost, "on"),
		Node: enum(t, job.RetryDifferent, "node"),
	}
	j.Retry.Backoff = job.Backoff{
		Initial: spans.Draw(t, "initial"), Max: spans.Draw(t, "max"),
		Factor: rapid.SampledFrom([]int{0, 1000, 1001, 1234, 2500, 9999}).Draw(t, "factor"),
		Jitter: rapid.SampledFrom([]int{-1, 0, 1, 100, 333, 1000}).Draw(t, "jitter"),
	}
	if b := &j.Retry.Backoff; b.Max == schedule.NoTime {
		b.Initial = schedule.NoTime // nothing is shorter
	}
	if b := &j.Retry.Backoff; b.Initial == schedule.NoTime {
		b.Factor = 1000 // nor does it grow
	}
	needed := rapid.MapOfN(names, rapid.Uint8Range(0, uint8(job.NeedAlways)), 0, 2).Draw(t, "needs")
	for _, name := range slices.Sorted(maps.Keys(needed)) {
		j.Needs = append(j.Needs, job.Need{Job: name, On: job.NeedOn(needed[name])})
	}
	hook := rapid.Custom(func(t *rapid.T) job.Webhook {
		if rapid.Bool().Draw(t, "none") {
			return job.Webhook{}
		}
		return job.Webhook{
			URL:     "https://example.org/hook",
			Headers: pairs.Draw(t, "headers"),
			Payload: texts.Draw(t, "payload"),
		}
	})
	j.Notify = job.Notify{
		On: enum(t, job.NotifyNever, "notify"), SlowAfter: spans.Draw(t, "slow after"),
		Before: hook.Draw(t, "before"), After: hook.Draw(t, "after"),
		Output:             rapid.Bool().Draw(t, "output"),
		AlertAfterFailures: rapid.IntRange(0, 1000).Draw(t, "alert after failures"),
		AlertAfter:         time.Duration(rapid.IntRange(0, 720).Draw(t, "alert after")) * time.Hour,
	}
	if j.Notify.On == job.NotifyDefault {
		j.Notify.When = enum(t, job.NewsSlow|job.NewsMissed|job.NewsRecovery|job.NewsFailure, "when")
	}
	if rapid.Bool().Draw(t, "processors") {
		j.Processors = map[string]map[string]string{"a plugin": pairs.Draw(t, "its options")}
	}
	return j
}

var command = map[string]string{"command": "true"}

var sameJob = cmp.Options{cmpopts.EquateEmpty()}

// Round trip: domain type, JSON or YAML, domain type.
func TestJobRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := anyJob(t)
		invalid := want.Validate(job.ClusterConfig{})
		written, err := json.Marshal(api.FromDomain(want))
		if err != nil {
			t.Fatal(err)
		}
		var j api.Job
		if unknown, err := definition.Decode(written, &j); err != nil || len(unknown) > 0 {
			t.Fatalf("decode: %v, unknown %v", err, unknown)
		}
		defined := api.FromDomain(want)
		asYAML, err := yaml.Marshal(defined.Definition())
		if err != nil {
			t.Fatal(err)
		}
		fromYAML, err := definition.ParseFile("a.yml", asYAML)
		if err != nil || len(fromYAML) != 1 {
			t.Fatalf("decode YAML: %v, %d jobs of:\n%s", err, len(fromYAML), asYAML)
		}
		for kind, read := range map[string]api.Job{"JSON": j, "YAML": fromYAML[0].Job} {
			got, err := read.ToDomain(job.ClusterConfig{})
			if (err == nil) != (invalid == nil) {
				t.Fatalf("%s: %v; the words: %v", kind, err, invalid)
			}
			if diff := cmp.Diff(want, got, sameJob); diff != "" {
				t.Fatalf("%s (- want, + got):\n%s\nof %s\n%s", kind, diff, written, asYAML)
			}
		}
	})
}

func TestPairsMustAgree(t *testing.T) {
	for name, test := range map[string]struct {
		more string
		err  string // "": accepted
	}{
		"concurrency alone": {`"concurrency":"forbid"`, ""},
		"both say the same": {`"concurrency":"forbid","overlap":"skip"`, ""},
		"both say forbid":   {`"concurrency":"forbid","overlap":"forbid"`, ""},
		"overlap alone":     {`"concurrency":"","overlap":"queue"`, ""},
		"concurrency against overlap": {
			`"concurrency":"forbid","overlap":"queue"`,
			`concurrency "forbid" and overlap "queue" disagree: set only one of them`,
		},
		"allow against skip": {
			`"concurrency":"allow","overlap":"skip"`,
			`concurrency "allow" and overlap "skip" disagree: set only one of them`,
		},
		"an invalid value": {`"concurrency":"maybe"`, `concurrency "maybe": expected allow or forbid`},
		"retries alone":    {`"retries":3`, ""},
		"retries twice":    {`"retries":3,"retry":{"max":3}`, ""},
		"retries against retry": {
			`"retries":3,"retry":{"max":4}`, "retries 3 and retry.max 4 disagree: set only one of them",
		},
		"a parent twice": {`"parent_job":"a","needs":[{"job":"a"}]`, ""},
		"a parent against needs": {
			`"parent_job":"a","needs":[{"job":"b"}]`, `parent_job "a" and needs disagree: set only one of them`,
		},
		"a parent's failure": {
			`"parent_job":"a","needs":[{"job":"a","on":"failure"}]`,
			`parent_job "a" and needs disagree: set only one of them`,
		},
		"a parent, and others": {
			`"parent_job":"a","needs":[{"job":"a"},{"job":"b"}]`,
			`parent_job "a" and needs disagree: set only one of them`,
		},
		"a negative factor": {
			`"retry":{"backoff":{"factor":-1}}`,
			"retry.backoff.factor -1: expected a number from 0 with at most three decimals",
		},
		"too large a factor": {
			`"retry":{"backoff":{"factor":1e12}}`,
			"retry.backoff.factor 1e+12: expected a number from 0 with at most three decimals",
		},
		"no gap rule":    {`"dst":{"gap":"jump"}`, `dst gap "jump": expected shift or skip`},
		"no repeat rule": {`"dst":{"repeat":"never"}`, `dst repeat "never": expected first, last or both`},
		"no news": {
			`"notify":{"when":["sometimes"]}`,
			`notify.when "sometimes": expected failure, recovery, missed, slow or late`,
		},
		"an unknown option": {
			`"executor_config":{"command":"true","comand":"x"}`,
			`executor_config: "comand": shell has no such option; did you mean command?`,
		},
		"too fine a factor": {
			`"retry":{"backoff":{"factor":1.2345}}`,
			"retry.backoff.factor 1.2345: expected a number from 0 with at most three decimals",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var j api.Job
			if _, err := definition.Decode(
				[]byte(
					`{"name":"x","schedule":"@every 1m","executor":"shell","executor_config":{"command":"true"},`+
						test.more+`}`,
				),
				&j,
			); err != nil {
				t.Fatal(err)
			}
			_, err := j.ToDomain(job.ClusterConfig{})
			switch {
			case test.err == "" && err != nil:
				t.Fatal(err)
			case test.err != "" && (err == nil || err.Error() != test.err || check.CodeOf(err) != check.Invalid):
				t.Fatalf("got %v\nwant %s", err, test.err)
			}
		})
	}
}

// A client can read a job, change one of Dkron's fields and write it back without a contradiction.
func TestDkronFieldsCanBeEdited(t *testing.T) {
	def := job.Job{
		Name:           "x",
		Executor:       "shell",
		ExecutorConfig: command,
		Overlap:        job.OverlapSkip,
		Retry:          job.Retry{Max: 2, Node: job.RetrySame},
		Needs:          []job.Need{{Job: "a"}},
	}
	j := api.FromDomain(def)
	j.Concurrency = "allow"
	j.Retries = 5
	j.ParentJob = "b"
	got, err := j.ToDomain(job.ClusterConfig{})
	want := job.Job{
		Name:           "x",
		Executor:       "shell",
		ExecutorConfig: command,
		Retry:          job.Retry{Max: 5, Node: job.RetrySame},
		Needs:          []job.Need{{Job: "b"}},
	}
	if diff := cmp.Diff(want, got, sameJob); err != nil || diff != "" {
		t.Fatalf("%v\n%s", err, diff)
	}
}

// Clients that compare what they sent with what they read see no difference.
func TestEmptyConcurrencyStaysEmpty(t *testing.T) {
	for _, overlap := range []job.Overlap{job.OverlapAllow, job.OverlapQueue} {
		sent := job.Job{Name: "x", Overlap: overlap, Labels: map[string]string{"team": "a"}}
		kept := sent
		api.KeepEmptyConcurrency(&kept)
		j := api.FromDomain(kept)
		if j.Concurrency != "" || !maps.Equal(j.Labels, sent.Labels) ||
			api.HasEmptyConcurrency(kept) != (overlap == job.OverlapAllow) || api.HasEmptyConcurrency(sent) {
			t.Errorf("overlap %v: concurrency %q, labels %v", overlap, j.Concurrency, j.Labels)
		}
	}
	if j := api.FromDomain(job.Job{}); j.Concurrency != "allow" {
		t.Errorf("concurrency is %q by default", j.Concurrency)
	}
}

// The schedule of a child job is returned but ignored, as in Dkron.
func TestScheduleOfAChildIsIgnored(t *testing.T) {
	j := api.Job{
		Name:           "x",
		Schedule:       "@every 1s",
		ParentJob:      "a",
		Executor:       "shell",
		ExecutorConfig: command,
		Labels:         map[string]string{"team": "a"},
	}
	got, err := j.ToDomain(job.ClusterConfig{})
	if err != nil || got.Schedule != "" || len(got.Needs) != 1 {
		t.Fatalf("%v, %v", got, err)
	}
	again := api.FromDomain(got)
	if again.Schedule != j.Schedule || again.ParentJob != "a" || !maps.Equal(again.Labels, j.Labels) {
		t.Errorf("it is shown with schedule %q, parent %q, labels %v", again.Schedule, again.ParentJob, again.Labels)
	}
}

func TestDecodeErrorsHavePositions(t *testing.T) {
	for name, test := range map[string]struct{ body, err string }{
		"nothing": {``, "line 1, column 1: unexpected end of JSON input"},
		"half":    {"{\n\"name\": \"x", "line 2, column 11: unexpected end of JSON input"},
		"no JSON": {
			"{\n  name: 1}", "line 2, column 4: invalid character 'n' looking for beginning of object key string",
		},
		"a list": {`[1]`, "line 1, column 1: found a JSON array: expected an object"},
		"a number for a string": {
			"{\"name\": \"x\",\n \"schedule\": 5}",
			"line 2, column 14: schedule: found a JSON number: expected a string in quotes",
		},
		"a string for a number": {
			`{"retries": "5"}`, "line 1, column 13: retries: found a JSON string: expected a whole number",
		},
		"a string for a count": {
			`{"version": "5"}`, "line 1, column 13: version: found a JSON string: expected a whole number from 0",
		},
		"a string for a factor": {
			`{"retry": {"backoff": {"factor": "2"}}}`,
			"line 1, column 34: retry.backoff.factor: found a JSON string: expected a number",
		},
		"a string for a bool": {
			`{"disabled": "no"}`, "line 1, column 14: disabled: found a JSON string: expected true or false",
		},
		"a number in a map": {
			`{"tags": {"a": 1}}`, "line 1, column 10: tags: found a JSON number: expected a string in quotes",
		},
		"a duration": {
			`{"timeout": 30}`,
			`line 1, column 13: timeout: 30: expected a duration in quotes, such as "90s", "10m" or "1h30m"`,
		},
		"a duration's unit": {
			`{"timeout": "30"}`, `line 1, column 13: timeout: "30": expected a duration such as 90s, 10m, 1h30m or 2d`,
		},
		"a duration deep down": {
			"{\"retry\":\n{\"backoff\": {\"initial\": \"soon\"}}}",
			`line 2, column 25: retry.backoff.initial: "soon": expected a duration such as 90s, 10m, 1h30m or 2d`,
		},
		"a time": {`{"starts_at": "tomorrow"}`, `line 1, column 15: starts_at: "tomorrow": expected a time such as 2027-01-31T08:00:00Z or 2027-01-31T08:00`},
		"a need": {
			`{"needs": [{"job": "a"}, {"job": 1}]}`,
			"line 1, column 34: needs[1].job: found a JSON number: expected a string in quotes",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var j api.Job
			_, err := definition.Decode([]byte(test.body), &j)
			if err == nil || err.Error() != test.err || check.CodeOf(err) != check.Invalid {
				t.Fatalf("got  %v\nwant %s", err, test.err)
			}
		})
	}
}

func TestUnknownFieldsAreNamed(t *testing.T) {
	var j api.Job
	unknown, err := definition.Decode([]byte(`{"name":"x","Schedule":"@daily","cmd":"true","retry":{"tries":3},"needs":[{"job":"a","when":"b"}],"tags":{"any":"thing"}}`), &j)
	if err != nil || !slices.Equal(unknown, []string{"cmd", "needs.0.when", "retry.tries"}) {
		t.Fatalf("%v, %v", unknown, err)
	}
	if j.Schedule != "@daily" || j.Name != "x" {
		t.Fatalf("the rest was not read: %+v", j)
	}
}

func TestSettingsRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := job.ClusterConfig{
			Zone:            texts.Draw(t, "zone"),
			LostAfter:       spans.Draw(t, "lost"),
			HeartbeatEvery:  spans.Draw(t, "heartbeat"),
			MisfireAfter:    spans.Draw(t, "misfire"),
			MaxClockSkew:    spans.Draw(t, "skew"),
			HistoryMaxBytes: rapid.Int64().Draw(t, "bytes"),
			HistoryMaxAge:   spans.Draw(t, "age"),
			RequestsKept:    rapid.Int().Draw(t, "kept"),
			RequestsMaxAge:  spans.Draw(t, "requests"),
			DkronPlacement:  rapid.Bool().Draw(t, "placement"),
			Notify: job.ClusterNotify{
				Before: rapid.Bool().Draw(t, "before"),
				After:  enum(t, job.NotifyEndsAll, "after"),
				When:   enum(t, job.NewsSlow, "when"),
			},
		}
		written, err := json.Marshal(api.FromConfig(want))
		if err != nil {
			t.Fatal(err)
		}
		var c api.ClusterConfig
		if _, err := definition.Decode(written, &c); err != nil {
			t.Fatal(err)
		}
		got, err := c.ToDomain()
		if err != nil || got != want {
			t.Fatalf("%v\n%s", err, cmp.Diff(want, got))
		}
	})
}

func TestInvalidSettings(t *testing.T) {
	for field, c := range map[string]api.ClusterConfig{
		"notify_when":  {NotifyWhen: api.Words{"x"}},
		"notify.after": {NotifyAfter: "x"},
	} {
		if _, err := c.ToDomain(); err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("%s: %v", field, err)
		}
	}
}

// The field command predates executors.
func TestCommandShorthand(t *testing.T) {
	for name, j := range map[string]api.Job{
		"alone":             {Command: "echo 'a b'"},
		"with an executor":  {Command: "echo 'a b'", Executor: "shell"},
		"and other options": {Command: "echo 'a b'", Executor: "shell", ExecutorConfig: api.Options{"cwd": "/tmp"}},
		"said twice": {
			Command:        "echo 'a b'",
			Executor:       "shell",
			ExecutorConfig: api.Options{"command": "echo 'a b'", "shell": "script"},
		},
	} {
		j.Name = "x"
		j.Schedule = "@daily"
		got, err := j.ToDomain(job.ClusterConfig{})
		if err != nil || got.Executor != "shell" || got.ExecutorConfig["command"] != "echo 'a b'" ||
			got.ExecutorConfig["shell"] != "script" || got.ExecutorConfig["cwd"] != j.ExecutorConfig["cwd"] {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

// The fast encoder produces the same JSON as json.Marshal.
func TestAppendJSONIsMarshal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		j := api.FromDomain(anyJob(t))
		if rapid.Bool().Draw(t, "bare") {
			j = api.Job{}
		}
		j.SkipCount, j.LastSkip = rapid.Uint64().Draw(t, "skips"), api.Time{instants.Draw(t, "skip")}
		j.SuccessCount = rapid.Uint64().Draw(t, "successes")
		j.ErrorCount = rapid.Uint64().Draw(t, "errors")
		j.Version = rapid.Uint64().Draw(t, "version")
		j.LastSuccess, j.LastError = api.Time{instants.Draw(t, "success")}, api.Time{instants.Draw(t, "error")}
		j.Next = instants.Draw(t, "next")
		j.CreatedAt = instants.Draw(t, "created")
		j.UpdatedAt = instants.Draw(t, "updated")
		j.DependentJobs = rapid.SampledFrom([][]string{nil, {}, {"a"}, {"a", "b"}}).Draw(t, "dependents")
		j.DisplayName, j.Command = rapid.String().Draw(t, "any text"), texts.Draw(t, "command")
		j.ScheduleText = texts.Draw(t, "when")
		want, err := json.Marshal(j)
		if err != nil {
			t.Fatal(err)
		}
		if got := j.AppendJSON(nil); string(got) != string(want) {
			t.Fatalf("%s\nwant\n%s", got, want)
		}
	})
}

// Writing a redacted job back would lose its secrets.
func TestARedactedJobIsNotWrittenBack(t *testing.T) {
	whole := job.Job{
		Name:           "x",
		Schedule:       "@daily",
		Executor:       "shell",
		ExecutorConfig: map[string]string{"command": "run --password=hunter2"},
	}
	for def, refused := range map[*job.Job]bool{&whole: false, new(whole.Redacted()): true} {
		j := api.FromDomain(*def)
		_, err := j.ToDomain(job.ClusterConfig{})
		problems := j.Problems(job.ClusterConfig{})
		if (err != nil) != refused || (len(problems) > 0) != refused ||
			(refused && !strings.Contains(err.Error(), "instead of a secret")) {
			t.Errorf("%v: %v, %v", def.ExecutorConfig, err, problems)
		}
	}
}

// An invalid policy causes no follow-up errors in the fields that depend on it.
func TestInvalidPolicyIsTheOnlyError(t *testing.T) {
	j := api.Job{
		Name:           "x",
		Schedule:       "@daily",
		Executor:       "shell",
		ExecutorConfig: api.Options{"command": "date"},
		Overlap:        "queu",
		QueueLimit:     3,
		QueueKeep:      "latest",
	}
	problems := j.Problems(job.ClusterConfig{})
	if len(problems) != 1 || !strings.HasPrefix(problems[0].Error(), `overlap "queu": `) {
		t.Errorf("%v", problems)
	}
}

func TestValuesAsOtherToolsWriteThem(t *testing.T) {
	j := api.Job{
		Name:           "x",
		Executor:       "shell",
		ExecutorConfig: api.Options{"command": "date"},
		Params:         map[string]api.Param{"dry": {Type: "boolean", Default: new(api.Scalar("True"))}},
	}
	j.Uses = map[string]api.Amount{"cpu": "2", "memory": "500m"}
	if problems := j.Problems(job.ClusterConfig{}); len(problems) != 0 {
		t.Errorf("%v", problems)
	}
	j.Uses["cpu"] = "500m"
	problems := j.Problems(job.ClusterConfig{})
	if len(problems) != 1 || !strings.HasPrefix(problems[0].Error(), `uses.cpu "500m": expected a whole number`) {
		t.Errorf("%v", problems)
	}
}
