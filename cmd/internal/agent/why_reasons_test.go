package agent_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// clusterOnly lists the reasons that need a second member: one that stops responding, loses its leader, or gets an
// attempt only after it was cancelled. TestWhyInSimulation covers them, in the case of the same name.
var clusterOnly = []execution.Reason{
	execution.ReasonSilent, execution.ReasonCutOff, execution.ReasonRefused, execution.ReasonResumed,
}

const (
	noRetries = "\nThe default is retries: 0."
	output    = "\nIts output ends with:\n  "
	noMember  = " Now no member has x=y; n1 has no x."
)

var unmatched = map[string]string{"x": "y"}

// reasonCase has steps that make something happen to the job a, and the explanation.
type reasonCase struct {
	provoke func(*reasonAgent)
	want    string
}

// reasonCases has, for each reason, steps that make an execution end for it.
var reasonCases = map[execution.Reason]reasonCase{
	execution.ReasonParameters: {
		func(a *reasonAgent) { a.runParent(fields{"params": fields{"rows": fields{}}}) },
		"It did not start: a parameter was missing or wrong. That is never retried." + output +
			"parameter rows: missing: no job in needs has the result rows, and there is no default",
	},
	execution.ReasonIncomplete: {
		func(a *reasonAgent) {
			a.putAndRun("false", fields{"each": fields{"n": []string{"x", "y"}}})
			a.awaitReason(execution.ReasonExit)
			a.must("POST", "/v1/executions/1/items:done", fields{"items": []string{"x"}})
		},
		"1 of 2 items done or skipped, 1 left for a retry. Marked as done: x. Did not succeed earlier: y. " +
			"To run only the items that did not succeed: orrery execution retry 2. It is a repair of execution N.",
	},
	execution.ReasonRejected: {
		func(a *reasonAgent) {
			a.putAndRun("true", fields{"approval": true})
			a.must("POST", "/v1/executions/1/reject", fields{"note": "no"})
		},
		`It was rejected by a user at TIME, with the note "no". To ask again, run orrery execution retry 1.`,
	},
	execution.ReasonUnapproved: {
		func(a *reasonAgent) { a.putAndRun("true", fields{"approval": fields{"within": "1s"}}) },
		"It was skipped: nobody had approved it by TIME. To ask again, run orrery execution retry 1.\n" +
			"The job sets approval.within: 1s.",
	},
	execution.ReasonResults: {
		func(a *reasonAgent) { a.putAndRun(`echo rows > "$ORRERY_RESULTS"`, nil) },
		"Attempt 1 of 1 failed on n1: its results could not be read." + noRetries + output +
			"results: line 1: expected name=value; for values of several lines, write one JSON object",
	},
	execution.ReasonNoPing: {
		func(a *reasonAgent) {
			a.must("POST", "/v1/jobs", fields{
				"name":           "a",
				"schedule":       "@at " + time.Now().Add(2*time.Second).Format(time.RFC3339),
				"executor":       "elsewhere",
				"start_deadline": "2s",
			})
		},
		"It was skipped because no ping arrived in time.\nThe job sets start_deadline: 2s.",
	},
	execution.ReasonElsewhere: {
		func(a *reasonAgent) {
			a.must("POST", "/v1/jobs", fields{
				"name":            "a",
				"schedule":        "@manually",
				"executor":        "shell",
				"executor_config": fields{"command": "true"},
			})
			a.must("POST", "/v1/jobs/a/bookings?key=k&at=2s", fields{})
			a.must("POST", "/v1/jobs", fields{"name": "a", "schedule": "@manually", "executor": "elsewhere"})
		},
		"It was skipped because its job runs elsewhere, so the cluster cannot start it. It was booked, with the key k.",
	},
	execution.ReasonUnmet: {
		func(a *reasonAgent) { a.waitForImport(fields{"start_deadline": "1s"}) },
		"It was skipped because it gave up waiting for import.\nThe job sets start_deadline: 1s.",
	},
	execution.ReasonExit: {
		func(a *reasonAgent) { a.putAndRun("exit 3", nil) },
		"Attempt 1 of 1 failed on n1 with exit code 3." + noRetries,
	},
	execution.ReasonStartFailed: {
		func(a *reasonAgent) {
			a.putAndRun("", fields{"executor_config": fields{"command": "pwd", "cwd": "/nowhere"}})
		},
		"Attempt 1 of 1 failed on n1: its process could not be started." +
			noRetries + output + `cwd "/nowhere": no such file or directory`,
	},
	execution.ReasonTimeout: {
		func(a *reasonAgent) { a.putAndRun("sleep 1000", fields{"timeout": "1s"}) },
		"Attempt 1 of 1 timed out on n1.\nThe job sets timeout: 1s." + output + "killed after its timeout of 1s",
	},
	execution.ReasonDeadline: {
		(*reasonAgent).endRetriesByDeadline,
		"Attempt 1 of 11 failed on n1 with exit code 3; then it exceeded its deadline.\nThe job sets deadline: DURATION.",
	},
	execution.ReasonStartDeadline: {
		func(a *reasonAgent) { a.putAndRun("true", fields{"tags": unmatched, "start_deadline": "1s"}) },
		"It was skipped because it could not start in time." + noMember + "\nThe job sets start_deadline: 1s.",
	},
	execution.ReasonUser: {
		func(a *reasonAgent) {
			a.startProcess(nil)
			a.must("POST", "/v1/jobs/a/executions/1/cancel", nil)
		},
		"It was stopped on n1: a user cancelled it." + output + "killed: it was cancelled",
	},
	execution.ReasonReplaced: {
		func(a *reasonAgent) {
			a.startProcess(fields{"overlap": "replace"})
			a.run("a")
		},
		"It was stopped on n1: a newer execution replaced it.\nThe job sets overlap: replace." +
			output + "killed: a newer execution replaced it",
	},
	execution.ReasonOverlap: {
		func(a *reasonAgent) { a.put("a", "sleep 1000", fields{"schedule": "@every 1s", "overlap": "skip"}) },
		"It was skipped because execution N of the job had not ended.\nThe job sets overlap: skip.",
	},
	execution.ReasonQueueFull: {
		func(a *reasonAgent) { a.put("a", "sleep 1000", fields{"schedule": "@every 1s", "overlap": "queue"}) },
		"It was skipped because the job's queue was full.\nThe default is queue_limit: 1.",
	},
	execution.ReasonPiledUp: {
		func(a *reasonAgent) {
			a.must("PUT", "/v1/resources/db", fields{"capacity": 1})
			a.put("a", "sleep 1000", fields{"schedule": "* * * * * *", "uses": fields{"db": 1}})
		},
		"It was skipped because 10 due times of the job were already waiting for resources. To let more wait, set start_deadline.",
	},
	execution.ReasonMisfire: {
		func(a *reasonAgent) {
			a.missDueTime(fields{"misfire": "skip"})
			a.must("POST", "/v1/schedule/resume", nil)
		},
		"It was skipped because its due time was missed. The job does not catch up on missed due times. " +
			"The schedule was paused at that time: from TIME until TIME.\nThe job sets misfire: skip.",
	},
	execution.ReasonPaused: {
		func(a *reasonAgent) {
			a.missDueTime(fields{})
			a.put("a", "true", fields{"schedule": "@daily"})
		},
		"It was skipped because the job was edited while the schedule was paused.",
	},
	execution.ReasonUnplaced: {
		func(a *reasonAgent) {
			a.configure(fields{"misfire_after": misfireAfter.String()})
			a.put("a", "true", fields{"schedule": "@every 1s", "tags": unmatched, "misfire": "skip"})
		},
		"It was skipped because no matching member was available in time." + noMember + "\nThe job sets misfire: skip.",
	},
	execution.ReasonDisabled: {
		func(a *reasonAgent) { a.runParent(fields{"disabled": true}) },
		"It was skipped because the job was disabled at the time.\nThe job sets disabled: true.",
	},
	execution.ReasonEarly: {
		func(a *reasonAgent) { a.runParent(fields{"starts_at": "2100-01-01T00:00:00Z"}) },
		"It was skipped because its job had not reached its starts_at.\nThe job sets starts_at: 2100-01-01T00:00:00Z.",
	},
	execution.ReasonOver: {
		func(a *reasonAgent) { a.runParent(fields{"expires_at": "2001-01-01T00:00:00Z"}) },
		"It was skipped because its job had expired or completed.\nThe job sets expires_at: 2001-01-01T00:00:00Z.",
	},
	execution.ReasonDeleted: {
		func(a *reasonAgent) {
			a.putAndRun("true", fields{"tags": unmatched})
			a.must("DELETE", "/v1/jobs/a", nil)
			a.execution = "1"
		},
		"It never started: its job was deleted.",
	},
	execution.ReasonShutdown: {
		func(a *reasonAgent) {
			a.startProcess(nil)
			a.stopCleanly()
			a.restart()
		},
		"Attempt 1 of 1 was lost: n1 was stopped or deleted. No retries were left." +
			noRetries + output + "killed: this member was stopped",
	},
	execution.ReasonRestarted: {
		func(a *reasonAgent) {
			supervisor := a.startProcess(nil)
			if err := supervisor.Kill(); err != nil {
				a.t.Fatal(err)
			}
		},
		"Attempt 1 of 1 was lost: n1 or its supervisor restarted and lost track of it. No retries were left." +
			noRetries +
			output + "killed: the supervisor of its member ended",
	},
	execution.ReasonRestored: {
		func(a *reasonAgent) {
			a.startProcess(nil)
			snapshot := a.must("GET", "/v1/snapshot", nil)
			a.must("POST", "/v1/jobs/a/executions/1/cancel", nil)
			a.awaitReason(execution.ReasonUser)
			a.must("DELETE", "/v1/jobs/a/executions", nil) // so that its end is unknown
			a.restore([]byte(snapshot), false)
		},
		"It was stopped on n1: an earlier state was restored or recovered, and it may have run before that.",
	},
}

// varying replaces the parts of an explanation that depend on timing.
var varying = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`\d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ`), "TIME"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\d\b`), "DATE"},
	{regexp.MustCompile(`execution \d+`), "execution N"},
	{regexp.MustCompile(`retried \S+ after`), "retried because"},
	{regexp.MustCompile(`sets deadline: \w+`), "sets deadline: DURATION"},
}

// Each reason happens on a real agent, and orrery why explains it.
func TestWhyKnowsEveryReason(t *testing.T) {
	t.Parallel()
	for _, name := range allReasons(t) {
		reason := execution.Reason(name)
		if slices.Contains(clusterOnly, reason) {
			if !slices.ContainsFunc(whyCases, func(c whyCase) bool { return c.about == name }) {
				t.Errorf("whyCases has no case for the reason %s", name)
			}
			continue
		}
		c, ok := reasonCases[reason]
		if !ok {
			t.Errorf("reasonCases has no case for the reason %s", name)
			continue
		}
		t.Run(name, func(t *testing.T) { c.run(t, reason) })
	}
}

// Calendars, pauses, wait_for and backfills hold a run back on a real agent, and orrery why names them.
func TestWhyKnowsWhatHoldsRunsBack(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]reasonCase{
		"calendar": {
			func(a *reasonAgent) {
				a.must("PUT", "/v1/calendars/holidays", fields{
					"calendar": "holidays",
					"dates":    []string{"2100-05-06 Ascension"},
				})
				a.put("a", "true", fields{
					"schedule": "0 8 * * THU",
					"days":     fields{"except": "holidays", "instead": "next"},
				})
				a.question = "/v1/jobs/a/why?due=2100-05-06T08:00"
			},
			"It is not due at TIME because DATE (Ascension) is excluded by holidays; moved to DATE.",
		},
		"pause of jobs": {
			func(a *reasonAgent) {
				a.must("PUT", "/v1/pauses/p", fields{"pause": "p", "jobs": "a", "missed": "skip"})
				a.put("a", "true", fields{"schedule": "@every 1s"})
				a.until("a due time in the pause", func() bool {
					var why api.Why
					a.get("/v1/jobs/a/why", &why)
					return strings.HasSuffix(
						why.Text, "because the job is paused. The pause p covers the job until it is resumed.",
					)
				})
				a.must("POST", "/v1/pauses/p/end", nil)
				a.execution = a.awaitReason(execution.ReasonPaused).ID
			},
			"It was skipped because it was due in the pause p. The pause p covers the job until TIME.",
		},
		"pause of members": {
			func(a *reasonAgent) {
				a.must("PUT", "/v1/pauses/p", fields{"pause": "p", "members": fields{"server": "true"}})
				a.putAndRun("true", nil)
				a.execution = "1"
			},
			"It is waiting for a member: every matching member is paused or draining: n1.\nn1 is in the pause p until it is resumed.",
		},
		"wait_for": {
			func(a *reasonAgent) {
				a.waitForImport(fields{})
				x := a.await("a run that waits", func(api.Execution) bool { return true })
				a.execution = x.ID
				a.must("POST", "/v1/jobs/import/run?date="+x.Date, nil)
				a.until("the import to fail", func() bool {
					return strings.Contains(a.must("GET", "/v1/executions?job=import", nil), `"failed"`)
				})
			},
			"It is waiting for import. The latest execution of import for DATE ended as failed; to repeat it: orrery job run import --date DATE. To start it anyway: orrery execution release 1.",
		},
		"backfill": {
			func(a *reasonAgent) {
				a.put("a", "sleep 1000", fields{"schedule": "0 0 1 1 *"})
				a.must("POST", "/v1/backfills", fields{"jobs": []string{"a"}, "from": "2020-01-01", "to": "2021-01-01"})
				a.execution = "2"
			},
			"It is waiting for its turn: the job's other executions go first, and so do earlier executions of its backfill. It is the run for DATE in backfill 1.",
		},
	} {
		t.Run(name, func(t *testing.T) { c.run(t, execution.ReasonNone) })
	}
}

// On a real agent, orrery why says what a run is for, and what it lacks.
func TestWhyKnowsWhatARunIsFor(t *testing.T) {
	t.Parallel()
	const succeeded = "It succeeded on n1 with attempt 1 of 1. "
	success := func(x api.Execution) bool { return x.State == "succeeded" }
	for name, c := range map[string]reasonCase{
		"values": {
			func(a *reasonAgent) {
				a.stopCleanly()
				a.cfg.Encrypt = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
				a.cfg.Insecure, a.cfg.AllowAnonymous = false, true
				a.restart()
				a.put("parent", `echo rows=12 >> "$ORRERY_RESULTS"`, fields{
					"params": fields{"token": fields{"secret": true}},
				})
				a.put("a", `test "$rows $format $token" = "12 pdf s3cret-value"`,
					fields{"schedule": "", "parent_job": "parent",
						"params": fields{
							"rows":   fields{},
							"format": fields{"default": "pdf"},
							"token":  fields{"secret": true},
						}})
				a.must("POST", "/v1/jobs/parent/run", fields{"token": "s3cret-value"})
				a.execution = a.await("its end", func(x api.Execution) bool { return x.Closed() }).ID
			},
			succeeded + "It has format=pdf by default, rows=12 from parent 1, token=[redacted] from the first run of the chain.",
		},
		"booking": {
			func(a *reasonAgent) {
				a.put("a", "true", nil)
				a.must("POST", "/v1/jobs/a/bookings?key=customer-42", fields{})
				a.execution = a.await("its success", success).ID
			},
			succeeded + "It was booked, with the key customer-42.",
		},
		"held bookings": {
			func(a *reasonAgent) {
				a.put("a", "true", fields{"disabled": true})
				a.must("POST", "/v1/jobs/a/bookings", fields{})
				a.question = "/v1/jobs/a/why"
			},
			"The job has no due times: it only runs manually. Waiting bookings: 1, the first due at TIME. They wait until the job is enabled.\nThe job sets schedule: @manually.",
		},
		"repaired": {
			func(a *reasonAgent) {
				a.putAndRun("exit 3", nil)
				a.execution = a.awaitReason(execution.ReasonExit).ID
				a.must("POST", "/v1/executions/1/retry", nil)
			},
			"Attempt 1 of 1 failed on n1 with exit code 3. Execution 2 is its repair." + noRetries,
		},
		"marked as done": {
			func(a *reasonAgent) {
				a.putAndRun("exit 3", nil)
				a.awaitReason(execution.ReasonExit)
				a.must("POST", "/v1/executions/1/done", fields{})
				a.execution = "2"
			},
			"It was marked as done, and did not run. It is a repair of execution N.",
		},
		"pause_after": {
			func(a *reasonAgent) {
				a.put("a", "exit 3", fields{"schedule": "@every 1s", "pause_after": 1})
				a.execution = a.await("the pause", func(x api.Execution) bool { return x.Pause != "" }).ID
			},
			"Attempt 1 of 1 failed on n1 with exit code 3. After this failure, pause_after began the pause failing-a, which lasts until an execution succeeds or it is resumed." + noRetries,
		},
		"resource": {
			func(a *reasonAgent) {
				a.must("PUT", "/v1/resources/db1", fields{"resource": "db1", "capacity": 4})
				a.startProcess(fields{"uses": fields{"db1": 3}})
				a.run("a")
				a.run("a")
				a.execution = "3"
			},
			"It is waiting for 3 of db1: 3 of 4 are in use, by a 1; it is number 2 in line.",
		},
	} {
		t.Run(name, func(t *testing.T) { c.run(t, execution.ReasonNone) })
	}
}

// run provokes the case on a new agent. Unless that chooses what to explain, it is an execution that ends for reason.
func (c reasonCase) run(t *testing.T, reason execution.Reason) {
	t.Parallel()
	a := &reasonAgent{cfg: persistentConfig(t)}
	a.running = start(t, a.cfg)
	c.provoke(a)
	if a.execution+a.question == "" {
		a.execution = a.awaitReason(reason).ID
	}
	var why api.Why
	a.get(cmp.Or(a.question, "/v1/executions/"+a.execution+"/why"), &why)
	got := strings.Join(explain.Lines(why), "\n")
	for _, v := range varying {
		got = v.pattern.ReplaceAllString(got, v.with)
	}
	if got != c.want {
		t.Errorf("got\n%s\nwant\n%s", got, c.want)
	}
}

type fields = map[string]any

// reasonAgent is the agent of one case.
type reasonAgent struct {
	*running
	cfg       config.Config
	execution string // the one to explain; "": one of the job a that ends for the reason
	question  string // the route to ask instead
}

func (a *reasonAgent) restart() { a.running = start(a.t, a.cfg) }

func (a *reasonAgent) get(path string, into any) {
	a.t.Helper()
	if err := json.Unmarshal([]byte(a.must("GET", path, nil)), into); err != nil {
		a.t.Fatal(err)
	}
}

func (a *reasonAgent) configure(settings fields) { a.must("PUT", "/v1/cluster/config", settings) }

// put writes a shell job, which runs manually unless more has a schedule.
func (a *reasonAgent) put(name, command string, more fields) {
	a.t.Helper()
	job := shell(name, "@manually", command)
	maps.Copy(job, more)
	a.must("POST", "/v1/jobs", job)
}

func (a *reasonAgent) run(job string) { a.must("POST", "/v1/jobs/"+job+"/run", nil) }

func (a *reasonAgent) putAndRun(command string, more fields) {
	a.put("a", command, more)
	a.run("a")
}

// runParent makes a the child of another job, and runs that.
func (a *reasonAgent) runParent(child fields) {
	a.put("parent", "true", nil)
	child["schedule"] = ""
	child["parent_job"] = "parent"
	a.put("a", "true", child)
	a.run("parent")
}

// waitForImport makes a due once, and wait for a job that fails if it is run.
func (a *reasonAgent) waitForImport(more fields) {
	a.put("import", "false", nil)
	more["schedule"] = "@after " + time.Now().Add(2*time.Second).UTC().Format(time.RFC3339) + " <PT1H"
	more["wait_for"] = []fields{{"job": "import"}}
	a.put("a", "true", more)
}

// startProcess runs a and waits for its process, which runs until it is killed.
func (a *reasonAgent) startProcess(more fields) (supervisor *os.Process) {
	file := filepath.Join(a.t.TempDir(), "pids")
	a.putAndRun("echo $PPID >> "+file+"; exec sleep 1000", more)
	var pids []string
	a.until("the process", func() bool {
		written, _ := os.ReadFile(file)
		pids = strings.Fields(string(written))
		return len(pids) > 0
	})
	n, err := strconv.Atoi(pids[0])
	if err != nil || n <= 1 || n == os.Getpid() {
		a.t.Fatalf("the job reports the process id %q", pids[0])
	}
	supervisor, _ = os.FindProcess(n) // never fails on Unix
	return supervisor
}

const misfireAfter = 2 * time.Second

// missDueTime pauses the schedule and waits until a is overdue by more than misfire_after.
func (a *reasonAgent) missDueTime(more fields) {
	a.configure(fields{"misfire_after": misfireAfter.String()})
	a.must("POST", "/v1/schedule/pause", nil)
	more["schedule"] = "@every 1s"
	a.put("a", "true", more)
	a.until("a missed due time", func() bool {
		var job api.Job
		a.get("/v1/jobs/a", &job)
		return time.Since(job.Next) > misfireAfter+time.Second
	})
}

// endRetriesByDeadline lets a deadline pass during the backoff after a failed attempt. On a loaded machine it may
// pass earlier, so the deadline is doubled until it does not.
func (a *reasonAgent) endRetriesByDeadline() {
	for deadline := 2 * time.Second; ; deadline *= 2 {
		a.putAndRun("exit 3", fields{
			"deadline": deadline.String(),
			"retries":  10,
			"retry":    fields{"backoff": fields{"initial": "1h", "max": "1h"}},
		})
		x := a.awaitReason(execution.ReasonDeadline) // the list blames the deadline, not the exit code
		if len(x.Attempts) == 1 && x.Attempts[0].Reason == string(execution.ReasonExit) {
			if x.ExitCode != 3 {
				a.t.Errorf("the list shows the exit code %d, want 3", x.ExitCode)
			}
			return
		}
		a.must("DELETE", "/v1/jobs/a/executions", nil)
	}
}

// awaitReason waits until the list of executions has one of a that has ended for a reason.
func (a *reasonAgent) awaitReason(reason execution.Reason) api.Execution {
	a.t.Helper()
	return a.await(fmt.Sprintf("an execution with the reason %s", reason), func(x api.Execution) bool {
		return x.Closed() && x.Reason == string(reason)
	})
}

// await waits until the list of executions has one of a that matches.
func (a *reasonAgent) await(what string, matches func(api.Execution) bool) (found api.Execution) {
	a.t.Helper()
	a.until(what, func() bool {
		var all []api.Execution
		a.get("/v1/executions?job=a&_order=ASC", &all)
		i := slices.IndexFunc(all, matches)
		if i >= 0 {
			found = all[i]
		}
		return i >= 0
	})
	return found
}
