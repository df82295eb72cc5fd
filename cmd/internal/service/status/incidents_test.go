package status_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// latestSurvey is the [status.Alerts] of a leader with receivers.
type latestSurvey struct {
	status.Alerts
	incident.Survey
}

func (l *latestSurvey) Lead(_ context.Context, survey func() incident.Survey) error {
	l.Survey = survey()
	return nil
}

// survey runs a check of the monitor, and returns what receivers hear of.
func (c *cluster) survey() incident.Survey {
	c.t.Helper()
	var latest latestSurvey
	if err := c.reporter.CheckWith(c.client(), &latest); err != nil {
		c.t.Fatal(err)
	}
	return latest.Survey
}

// incidents returns a line for each entry of a survey: its id, title, cause and text, with " | " between them.
func (c *cluster) incidents() string {
	c.t.Helper()
	var lines []string
	for _, e := range c.survey().Entries {
		lines = append(lines, strings.Join([]string{e.ID, e.Title, e.Cause, e.Text}, " | "))
	}
	return strings.Join(lines, "\n")
}

func TestAJobWhoseOnlyMemberIsDownSaysSo(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.put("dump", "true", onDB)
		c.ask("PUT", "scopes/data", `{"scope":"data","run_as":"any","members":{"role":"db"}}`)
		c.status["db1"] = api.MemberFailed
		if got := c.incidents(); !strings.Contains(got, "no matching member answers: db1") || strings.Contains(got, "no member has") {
			c.t.Errorf("got\n%s", got)
		}
	})
}

// A survey reads the failures first, and then their jobs. A success in between must not look like work that is still undone
// after a success, which pages at once in spite of alert_after_failures.
func TestASuccessDuringASurveyOpensNoIncident(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.put("flaky", "hang", manual+`,"notify":{"alert_after_failures":3}`)
		c.end("flaky", execution.Result{ExitCode: 1, Reason: execution.ReasonExit})
		if got := c.incidents(); !strings.Contains(got, "flaky failed") {
			c.t.Fatalf("before the success, got\n%s", got)
		}
		c.beforeAsk = func(r *orrerypb.Request) {
			if r.GetGetJob() != nil {
				c.beforeAsk = nil
				c.end("flaky", execution.Result{Succeeded: true})
			}
		}
		if got := c.incidents(); got != "" || c.beforeAsk != nil {
			c.t.Errorf("the job was read: %t; got\n%s", c.beforeAsk == nil, got)
		}
	})
}

// The title must not make a person run a job again that has run at its last due time.
func TestTheIncidentOfAJobWithoutAMemberIsAboutItsNextDueTime(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.put("dump", "true", onDB)
		c.status["db1"] = api.MemberFailed
		if got := c.incidents(); !strings.Contains(got, "| dump cannot run at its next due time |") {
			c.t.Errorf("got\n%s", got)
		}
	})
}

func TestAMissingSecretOfAScopesReceiverIsOneProblem(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.ask("PUT", "scopes/shop",
			`{"scope":"shop","run_as":"any","notify":["slack-incidents secret://hook","slack-incidents http://127.0.0.1:1"]}`)
		c.failing = []gateway.Undelivered{{Scope: "shop", Receiver: "scope:shop:1"}, {Scope: "shop", Receiver: "scope:shop:2"}}
		c.shows("scope:shop:hook receiver:scope:shop:2")
	})
}

func TestTheEntriesOfAScopeNameNoJobOfAnother(t *testing.T) {
	const ours, theirs = `"scope":"shop",`, `"scope":"billing",`
	for name, arrange := range map[string]func(*cluster){
		"it is behind a disabled job": func(c *cluster) {
			c.put("first", "true", ours+`"schedule":"@daily"`)
			c.put("cart", "true", ours+`"needs":[{"job":"first"}]`)
			c.put("payroll", "true", theirs+`"needs":[{"job":"cart"}]`)
			c.ask("POST", "jobs/cart/disable", "")
			time.Sleep(2 * time.Hour)
		},
		"it is awaited, and disabled": func(c *cluster) {
			c.put("payroll", "true", theirs+`"schedule":"0 0 9 * * *","disabled":true`)
			c.put("cart", "true", ours+`"schedule":"0 5 0 * * *","wait_for":[{"job":"payroll"}]`)
			time.Sleep(5 * time.Hour)
		},
		"it is awaited, and has failed": func(c *cluster) {
			c.put("payroll", "false", theirs+`"schedule":"0 1 0 * * *"`)
			c.put("cart", "true", ours+`"schedule":"0 5 0 * * *","wait_for":[{"job":"payroll"}],"start_deadline":"1h"`)
			time.Sleep(5 * time.Hour)
		},
		"it has stranded ours": func(c *cluster) {
			c.put("payroll", "false", theirs+`"schedule":"0 1 0 * * *"`)
			c.put("cart", "true", ours+`"needs":[{"job":"payroll"}]`)
			time.Sleep(5 * time.Hour)
			everybody := incident.Audience{Includes: func(incident.Entry) bool { return true }, When: func(string) job.News { return 0 }}
			if all := incident.Gather(c.survey(), everybody); len(all) != 1 {
				c.t.Errorf("one cause is %d incidents for the cluster", len(all))
			}
		},
		"it is below the same member": func(c *cluster) {
			c.put("payroll", "true", theirs+onDB)
			c.put("cart", "true", ours+onDB)
			c.status["db1"] = api.MemberFailed
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) {
				arrange(c)
				var got []string
				for _, one := range incident.Gather(c.survey(), incident.Audience{
					Includes: func(e incident.Entry) bool { return e.Scope == "shop" },
					When:     func(string) job.News { return 0 },
				}) {
					for _, e := range append(one.Below, one.Entry) {
						got = append(got, e.Title, e.Cause, e.Text)
					}
				}
				if text := strings.Join(got, "\n"); !strings.Contains(text, "cart") || strings.Contains(text, "payroll") {
					c.t.Errorf("the shop gets\n%s\nof\n%s", text, c.incidents())
				}
			})
		})
	}
}

func TestTheTextOfAProblemDoesNotRepeatItsTitle(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.ask("POST", "schedule/pause", "")
		if got := c.incidents(); got != "problem:schedule-paused | the schedule is paused |  | run orrery resume to continue" {
			c.t.Errorf("got %q", got)
		}
	})
}

func TestTheEndOfAnIncidentSaysWhatHasBecomeOfItsJob(t *testing.T) {
	const moved = "The job was moved to another scope."
	type steps = []string // each a request, or the command and the scope with which the job is written
	for name, test := range map[string]struct {
		scope string
		steps steps
		want  string
	}{
		"deleted":                 {"", steps{"DELETE jobs/backup"}, "The job was deleted."},
		"renamed":                 {"", steps{"POST jobs/backup/rename?to=dump"}, "The job was renamed to dump."},
		"disabled":                {"", steps{"POST jobs/backup/disable"}, "The job was disabled."},
		"dismissed":               {"", steps{"POST jobs/backup/dismiss"}, "It was dismissed, and the job has not succeeded since."},
		"given a scope":           {"", steps{"false billing"}, moved},
		"moved":                   {"shop", steps{"false billing"}, moved},
		"moved and renamed":       {"shop", steps{"false billing", "POST jobs/backup/rename?to=payroll"}, moved},
		"repaired":                {"", steps{"true ", "POST jobs/backup/run"}, ""},
		"dismissed, and repaired": {"", steps{"POST jobs/backup/dismiss", "true ", "POST jobs/backup/run"}, ""},
		"moved, and repaired":     {"shop", steps{"true billing", "POST jobs/backup/run"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) {
				put := func(command, scope string) { c.put("backup", command, fmt.Sprintf(`%s,"scope":%q`, manual, scope)) }
				put("false", test.scope)
				c.ask("POST", "jobs/backup/run", "")
				time.Sleep(time.Minute)
				since := c.survey().Entries[0].Since
				for _, step := range test.steps {
					if first, second, _ := strings.Cut(step, " "); strings.HasPrefix(second, "jobs/") {
						c.ask(first, second, "{}")
					} else {
						put(first, second)
					}
					time.Sleep(time.Second)
				}
				if got := c.survey().FateOf("backup", since); got != test.want {
					c.t.Errorf("got %q, want %q", got, test.want)
				}
			})
		})
	}
}
