package definition

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// readOne parses one definition and converts it for a cluster in Berlin.
func readOne(t *testing.T, text string) (*Definition, job.Job, error) {
	t.Helper()
	all, err := ParseFile("a.yml", []byte(text))
	if err != nil || len(all) != 1 {
		t.Fatalf("%s: %d jobs, %v", text, len(all), err)
	}
	job, err := all[0].Job.ToDomain(job.ClusterConfig{Zone: "Europe/Berlin"})
	return &all[0], job, err
}

const plainJob = "name: a\nexecutor: shell\nexecutor_config: {command: date}\n"

// The zone is the job's, the one in its schedule, or the cluster's.
func TestTimesWithoutAnOffsetAreOfTheJobsZone(t *testing.T) {
	for text, want := range map[string]string{
		"timezone: America/New_York\nschedule: '@daily'\nstarts_at: 2027-07-05 10:00":  "2027-07-05T14:00:00Z",
		"schedule: CRON_TZ=Asia/Tokyo 0 8 * * *\nstarts_at: 2027-07-05T10:00:00":       "2027-07-05T01:00:00Z",
		"schedule: '@daily'\nstarts_at: 2027-07-05 10:00":                              "2027-07-05T08:00:00Z",
		"schedule: '@daily'\nstarts_at: 2027-01-05 10:00:01":                           "2027-01-05T09:00:01Z",
		"timezone: America/New_York\nschedule: '@daily'\nstarts_at: 2027-07-05T10:00Z": "2027-07-05T10:00:00Z",
	} {
		d, j, err := readOne(t, plainJob+text)
		if got := j.StartsAt.Format(time.RFC3339); err != nil || got != want {
			t.Errorf("%s\nis %s, want %s; %v", text, got, want, err)
		}
		var sent api.Job // as the command line sends it
		if _, err := Decode(d.Job.AppendJSON(nil), &sent); err != nil {
			t.Fatal(err)
		}
		if again, err := sent.ToDomain(job.ClusterConfig{Zone: "Europe/Berlin"}); err != nil ||
			!again.StartsAt.Equal(j.StartsAt) {
			t.Errorf("%s\nis %s when it is sent, want %s; %v", text, again.StartsAt, want, err)
		}
	}
	if _, job, _ := readOne(t, plainJob+"schedule: '@daily'\nexpires_at: 2027-07-05 10:00"); job.ExpiresAt.Hour() != 8 {
		t.Errorf("expires_at is %s", job.ExpiresAt)
	}
}

// An explicit 0 is not the default, in YAML and JSON, and is returned as written.
func TestExplicitZero(t *testing.T) {
	for name, c := range map[string]struct {
		yaml, json string
		holds      func(job.Job) bool
	}{
		"no wait": {
			"retries: 40\nretry: {backoff: {initial: 0s, factor: 3}}",
			`"retries":40,"retry":{"backoff":{"initial":"0s","factor":3}}`,
			func(j job.Job) bool {
				return j.Retry.Delay(1, 7) <= 1 && j.Retry.Delay(40, 7) <= 1
			},
		},
		"a maximum delay of 0": {
			"retry: {backoff: {initial: 5s, max: 0}}",
			`"retry":{"backoff":{"initial":"5s","max":"0"}}`,
			func(j job.Job) bool { return j.Retry.Delay(3, 7) <= 1 },
		},
		"no grace": {
			"kill_grace: 0s", `"kill_grace":"0s"`, func(j job.Job) bool { return j.KillGrace <= 1 },
		},
		"no history": {
			"history: 0", `"history":0`, func(j job.Job) bool { return j.History == job.NoHistory },
		},
		"no queue": {
			"overlap: queue\nqueue_limit: 0",
			`"overlap":"queue","queue_limit":0`,
			func(j job.Job) bool { return j.Overlap == job.OverlapSkip },
		},
		"nothing made up for": {
			"misfire_window: 0s", `"misfire_window":"0s"`, func(j job.Job) bool { return j.MisfireWindow <= 1 },
		},
		"misfire_max 0": {
			"misfire: all\nmisfire_max: 0",
			`"misfire":"all","misfire_max":0`,
			func(j job.Job) bool { return j.Misfire == schedule.MisfireSkip },
		},
		"nothing said": {
			"retry: {on: any}",
			`"history":null`,
			func(j job.Job) bool { return j.History == 100 && j.KillGrace == 10*time.Second },
		},
		"an empty text": {
			"kill_grace: ''", `"kill_grace":""`, func(j job.Job) bool { return j.KillGrace == 10*time.Second },
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, fromYAML, err := readOne(t, plainJob+"schedule: '@daily'\n"+c.yaml)
			if err != nil || !c.holds(fromYAML.WithDefaults(job.ClusterConfig{})) {
				t.Errorf("YAML: %+v, %v", fromYAML, err)
			}
			var j api.Job
			_, err = Decode([]byte(`{"name":"a","schedule":"@daily","command":"date",`+c.json+`}`), &j)
			fromJSON, wrong := j.ToDomain(job.ClusterConfig{})
			if err != nil || wrong != nil || !c.holds(fromJSON.WithDefaults(job.ClusterConfig{})) {
				t.Errorf("JSON: %+v, %v, %v", fromJSON, err, wrong)
			}
			shown := api.FromDomain(fromYAML)
			again, err := shown.ToDomain(job.ClusterConfig{})
			text := string(shown.AppendJSON(nil))
			if err != nil || !c.holds(again.WithDefaults(job.ClusterConfig{})) ||
				strings.Contains(text, "1ns") || strings.Contains(text, ":-") {
				t.Errorf("shown as %s, %v", text, err)
			}
		})
	}
	for _, wrong := range []string{"history: -1", "history: some", "queue_limit: 1.5", "kill_grace: 3"} {
		all, err := ParseFile("a.yml", []byte(plainJob+"schedule: '@daily'\n"+wrong))
		if err == nil {
			_, err = all[0].Job.ToDomain(job.ClusterConfig{})
		}
		if err == nil {
			t.Errorf("%s: taken as %+v", wrong, all[0].Job)
		}
	}
}

// Two commands are an error, unless they are equal.
func TestTwoCommandsAreRefused(t *testing.T) {
	_, _, err := readOne(t, plainJob+"schedule: '@daily'\ncommand: uptime")
	if err == nil || !strings.Contains(err.Error(), "command and executor_config.command disagree") {
		t.Errorf("two commands: %v", err)
	}
	if _, _, err := readOne(t, plainJob+"schedule: '@daily'\ncommand: date"); err != nil {
		t.Errorf("the same twice: %v", err)
	}
}

// Ignored fields get a warning, as does a schedule combined with needs.
func TestIgnoredFieldsGetAWarning(t *testing.T) {
	for text, want := range map[string]string{
		"schedule: '@daily'\nparent_job: b":                                     "schedule: ignored because parent_job is set; to run both on the schedule and after that job, replace parent_job with needs: [{job: b}]",
		"schedule: '@daily'\nneeds: [{job: b}]":                                 "schedule: combined with needs",
		"parent_job: b":                                                         "",
		"needs: [{job: b}]":                                                     "",
		"schedule: '@daily'\nexecutor: http\ncommand: date":                     "command: ignored because the executor is http",
		"schedule: '@daily'\nexecutor: shell\ncommand: date":                    "",
		"schedule: '@daily'\nexecutor_config: {command: date}\nexecutor: shell": "",
	} {
		if strings.Contains(text, "executor: http") {
			text += "\nexecutor_config: {url: 'http://127.0.0.1/'}"
		} else if !strings.Contains(text, "executor") {
			text += "\nexecutor: shell\nexecutor_config: {command: date}"
		}
		d, j, err := readOne(t, "name: a\n"+text)
		if err != nil {
			t.Fatal(err)
		}
		all := d.Job.Warnings(j, job.ClusterConfig{}, time.Now())
		if (want == "" && len(all) > 0) ||
			(want != "" &&
				!slices.ContainsFunc(all, func(warning string) bool { return strings.HasPrefix(warning, want) })) {
			t.Errorf("%s\nwarns %q, want %q", text, all, want)
		}
	}
}

// Folded lines get a warning only if they look like separate entries.
func TestFoldedLinesGetAWarning(t *testing.T) {
	for text, want := range map[string]string{
		"command: >\n  cd /srv/app\n  git pull --ff-only\n  make":                             `"git pull --ff-only" continues`,
		"command: >-\n  set -e\n\n  date\n  export A=1":                                       `"export A=1" continues`,
		"command: >\n  /opt/a.sh --all\n  /opt/b.sh":                                          `"/opt/b.sh" continues`,
		"command: >\n  chmod +x\n  /opt/b.sh":                                                 "",
		"command: cd /srv/app\n  git pull":                                                    `"git pull" continues`,
		"command: \"cd /srv/app\n  rm -r cache\"":                                             `"rm -r cache" continues`,
		"executor_config:\n  cmd: >\n    A=1\n    echo $A":                                    `cmd: "echo $A" continues`,
		"command: >\n  date\n  # then\n  uptime":                                              `"# then" continues`,
		"executor: http\nexecutor_config:\n  url: http://a\n  headers: >\n    A: b\n    C: d": `headers: "C: d" continues`,

		"command: |\n  cd /srv/app\n  git pull":                                         "",
		"command: >\n  tar -czf /var/tmp/etc.tar.gz\n  --exclude=x\n  /etc /srv":        "",
		"command: >\n  cd /srv/app &&\n  git pull\n  --ff-only":                         "",
		"command: >\n  cd /srv/app\n\n  git pull":                                       "",
		"command: >\n  docker run --rm alpine\n  echo hello":                            "",
		"command: >\n  cd /srv/app \\\n  git":                                           "",
		"command: cd /srv/app; git pull # echo the comment":                             "",
		"executor: http\nexecutor_config:\n  url: http://a\n  body: >\n    a\n    cd b": "",
		"description: >\n  cd it\n  git pull\ncommand: date":                            "",
	} {
		all, err := ParseFile("a.yml", []byte("name: a\n"+text))
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		doubts := all[0].Warnings()
		if (want == "" && len(doubts) > 0) || (want != "" && (len(doubts) != 1 || !strings.Contains(doubts[0], want))) {
			t.Errorf("%s\ndoubts %q, want %q", text, doubts, want)
		}
	}
}

func TestIneffectiveZerosGetAWarning(t *testing.T) {
	for text, want := range map[string]string{
		"retries: 2\nretry: {max: 0}":           "retry.max: 0 is ignored because retries is 2; set only one of them",
		"retry: {backoff: {factor: 0}}":         "retry.backoff.factor: 0 is the default, 2; write 1 for a constant delay",
		"retry: {max: 0, backoff: {factor: 1}}": "",
	} {
		d, _, err := readOne(t, "name: a\nschedule: '@daily'\ncommand: date\n"+text)
		if got := strings.Join(d.Warnings(), "\n"); got != want || err != nil {
			t.Errorf("%s\nwarns %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestRetriesThatDisagreeAreBothNamed(t *testing.T) {
	d, _, err := readOne(t, "name: a\nschedule: '@daily'\ncommand: date\nretries: 2\nretry: {max: 3}")
	if err == nil {
		t.Fatal("accepted")
	}
	if got := d.Mistake("a", err).Message; !strings.HasPrefix(got, "retries 2 and retry.max 3 disagree") {
		t.Error(got)
	}
}
