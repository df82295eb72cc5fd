package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/heavytest"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// keyScenarios has, for the keys of a job and the settings of the cluster that affect a run, a scenario in which a
// promise breaks if the key is ignored. Its lines are added to a cluster of three servers and two agents.
var keyScenarios = map[string]string{
	"job-schedule":              "job a every 10s",
	"job-timezone":              "starts 2026-01-05T05:59:30Z\njob a cron \"0,30 * 7 * * *\" zone Europe/Berlin",
	"job-gap":                   "starts 2026-03-29T00:58:30Z\njob a cron \"0 59 1,2 * * *\" zone Europe/Berlin gap skip",
	"job-repeat":                "starts 2026-10-25T00:59:30Z\njob a cron \"0 0,1 2 * * *\" zone Europe/Berlin repeat last",
	"job-starts-at":             "job a every 10s starts-at 1m",
	"job-expires-at":            "job a every 10s expires 1m",
	"job-disabled":              "job a every 10s\njob b after a disabled",
	"job-ephemeral":             "job a every 10s ephemeral",
	"job-tags":                  "job a every 10s on role=db",
	"job-targets":               "job a every 20s everywhere",
	"job-overlap":               "job a every 10s takes 15s overlap skip",
	"job-queue-limit":           "job a every 10s takes 35s overlap queue queue-limit 2",
	"job-queue-keep":            "job a every 10s takes 35s overlap queue queue-limit 2 queue-keep latest",
	"job-max-parallel":          "job a every 5s takes 20s max-parallel 2",
	"job-misfire":               "job a every 5s misfire skip\nat 30s crash m1, m2 for 40s",
	"job-misfire-window":        "job a every 5s misfire all misfire-window 15s\nat 30s crash m1, m2 for 40s",
	"job-misfire-max":           "job a every 5s misfire all misfire-max 2\nat 30s crash m1, m2 for 40s",
	"job-retry":                 "job a every 30s fails always retries 2 backoff 1s",
	"job-timeout":               "job a every 50s takes 45s timeout 2s",
	"job-kill-grace":            "job a every 1m takes 50s timeout 2s ignores term kill-grace 1s",
	"job-start-deadline":        "slots m4 1\njob b every 20s takes 18s on role=db\njob a every 20s on role=db start-deadline 3s",
	"job-deadline":              "job a every 2m takes 1m deadline 5s",
	"job-on-lost":               "job a every 40s takes 30s on role=db on-lost fail retries 2\nat 55s power-loss m4 for 5s",
	"job-delivery":              "job a every 40s takes 38s on role=db delivery at-least-once retries 2\nat 50s partition m4 | rest for 40s",
	"job-needs":                 "job a every 10s\njob b after a",
	"job-join":                  "job a every 10s\njob b after a\njob c after a on failure\njob d needs b or c",
	"job-history":               "job a every 3s history 5\nclients 1 list rate 30/m",
	"job-notify":                "job a every 10s fails always slow-after 5s",
	"job-priority":              "slots m4 1\njob low every 5s takes 7s on role=db\njob high every 20s takes 1s on role=db priority 10",
	"job-days":                  "starts 2026-01-05T23:59:00Z\ncalendar holidays 01-06\njob a cron \"*/10 * * * * *\" days except holidays",
	"job-for-date":              "job a cron \"*/10 * * * * *\" for-date previous",
	"job-wait-for":              "job a at 1m\njob b at 20s waits for a",
	"job-finish-by":             "job a at 20s takes 1m30s finish-by 00:01",
	"job-params":                "job a every 10s params format=pdf",
	"job-triggers":              "job a manually watches /in/*\njob b manually listens orders\nat 10s put file /in/a on m4\nat 10s put message orders",
	"job-uses":                  "resource db capacity 1\njob a every 20s takes 5s uses db=1 times 2",
	"job-resource-queue":        "resource db capacity 1\njob a every 2s uses db=1 resource-queue 2\nat 10s put resource db capacity 0",
	"job-working-days":          otherCount,
	"job-pause-after":           "job a every 10s fails always pause-after 2",
	"job-latest-only":           "job a manually params n takes 1s fails 50% latest-only\nat 5s..50s run a with n=* every 5s",
	"job-each":                  "job a every 20s each 3",
	"job-parallel":              "job a every 20s takes 2s each 3 parallel 1",
	"job-parallel-percent":      "job a every 20s takes 2s each 4 parallel 50%",
	"job-stop-after":            "job a every 20s fails always each 4 parallel 1 stop-after 2",
	"job-stop-after-percent":    "job a every 20s fails always each 4 parallel 1 stop-after 50%",
	"job-canary":                "job a every 20s takes 2s each 4 parallel 1, 3",
	"job-member-of":             "job a every 10s on role=db\njob b after a member-of a",
	"job-approval":              "job a every 20s approval within 15s\nat 30s approve a",
	"retry-max":                 "job a every 30s fails always retries 2 backoff 1s",
	"retry-initial":             "job a every 40s fails always retries 1 backoff 20s",
	"retry-max-backoff":         "job a every 2m fails always retries 3 backoff 2s factor 8 max 3s starts-at 10s",
	"job-name":                  "job a every 10s",
	"notify-on":                 "job a every 10s fails 50% notify-on failure\njob b every 10s notify-on never\njob c every 10s notify-on always",
	"notify-before":             "job a every 10s notify-before",
	"notify-when":               "job a at 10s takes 5m slow-after 2s",
	"notify-slow-after":         "job a at 10s takes 5m slow-after 2s",
	"notify-after":              "job a every 10s fails always slow-after 5s",
	"job-compat":                "job a every 20s compat dkron",
	"cluster-compat":            "cluster compat dkron\njob a every 20s",
	"cluster-notify-when":       "cluster notify-when failure\njob a every 30s on role=none misfire skip",
	"cluster-heartbeat-every":   "cluster heartbeat 100ms\nlasts 1m\npause patch from 18s until 20600ms members role=db\njob a at 19s on role=db\npromise timely within 100ms",
	"cluster-max-clock-skew":    "cluster max-clock-skew 200ms\njob a every 2s\nat 0s skew all ahead 1900ms for 30s",
	"cluster-history-max-bytes": "cluster history-max-bytes 640\nlasts 4m\njob a every 2s history 1000",
	"cluster-history-max-age":   "cluster history-max-age 10s\nlasts 3m\njob a at 5s",
	"cluster-requests-kept":     "cluster requests-kept 10\nlasts 4m\nclients 1 put rate 30/m",
	"cluster-requests-max-age":  "cluster requests-max-age 10s\nlasts 4m\nclients 1 put rate 30/m",
	"retry-factor":              "job a every 1m fails always retries 3 backoff 2s factor 4",
	"retry-jitter":              "job a every 30s fails always retries 1 backoff 10s jitter 100%",
	"retry-on":                  "job a every 30s fails always retries 1 backoff 1s retry-after lost",
	"retry-node":                "job a every 10s fails always retries 1 backoff 1s retry-on same",
	"cluster-zone":              "zone Europe/Berlin\nstarts 2026-01-05T05:59:30Z\njob a cron \"0,30 * 7 * * *\"",
	"cluster-lost-after":        "cluster lost-after 1m30s\njob a every 40s takes 38s on role=db retries 1 backoff 1s\nat 50s partition m4 | rest for 50s",
	"cluster-misfire-after":     "cluster misfire-after 30s\njob a every 5s on role=db misfire skip\nat 30s crash m4 for 20s",
	"cluster-dkron-placement":   "cluster dkron-placement\njob a every 20s",
	"cluster-notify-before":     "job a every 10s",
	"cluster-notify-after":      "job a every 10s",
}

// otherCount has a payroll whose due times depend on what W counts.
const otherCount = `starts 2026-12-30T23:58:30Z
job a cron "0 0,59 0,23 W#22 * *" for-date previous days except 01-06 working-days weekday-starts
lasts 3m`

// storedKeys are the keys that a simulated cluster only stores: it sends no mail, and all its processes are alike. The
// promise jobs-linearizable breaks if a client reads the job back without the key. The value names the tests of the
// key's other effects.
var storedKeys = map[string]string{
	"job-description":     "none: it has no other effect",
	"job-display-name":    "store: TestFindJobs",
	"job-owner":           "store: TestFindJobs",
	"job-metadata":        "httpapi: TestEachFilterOfJobs",
	"job-labels":          "httpapi: TestEachFilterOfJobs",
	"job-owner-email":     "notify: TestTheOwnerIsMailed",
	"job-executor":        "actors: TestAMemberOffersOtherExecutors, TestRunAttemptSetsEveryField",
	"job-executor-config": "actors: TestRunAttemptSetsEveryField; executor: the tests of each executor",
	"job-processors":      "actors: TestRunAttemptSetsEveryField; executor: TestLogProcessor, TestFilesProcessor",

	"notify-output": "orrerytest: TestOutputIsMailedAsByCron_long",

	"notify-alert-after-failures": "the simulator has no incidents: see TestAJobChoosesItsIncidents",
	"notify-alert-after":          "the simulator has no incidents: see TestAJobChoosesItsIncidents",
}

// TestAnIgnoredKeyIsNoticed_heavy ignores each key of a job and each setting of the cluster singly, and expects a
// broken promise. A new key needs a row in keyScenarios or storedKeys.
func TestAnIgnoredKeyIsNoticed_heavy(t *testing.T) {
	heavytest.Only(t)
	seen := map[string]bool{}
	for _, k := range ignoredKnobs {
		if seen[k.Name] {
			t.Errorf("%s is the knob of two keys", k.Name)
		}
		seen[k.Name] = true
		name := strings.TrimPrefix(k.Name, "ignore-")
		text, stored := keyScenarios[name], storedKeys[name] != ""
		if stored == (text != "") {
			t.Errorf("%s must be in exactly one of keyScenarios and storedKeys", name)
			continue
		}
		t.Run(name, func(t *testing.T) {
			if !strings.Contains(text, "lasts ") {
				text += "\nlasts 2m30s"
			}
			s := load(t, "members 3 servers, 2 agents\ntag m4 role=db\n"+text)
			try := func() *Result {
				if stored {
					return writeAndReadBack(t, s)
				}
				return run(t, s, 1, Options{})
			}
			if r := try(); !r.Kept {
				t.Errorf("broken although the key is used: %v", r.Verdicts)
			}
			s.Knobs = []scenario.Knob{{Name: k.Name}}
			noticed := slices.ContainsFunc(try().Verdicts, func(v promise.Verdict) bool {
				return !v.Kept() && (!stored || v.Promise == string(scenario.JobsLinearizable))
			})
			if !noticed {
				t.Error("no promise notices that the key is ignored")
			}
		})
	}
	if rows := len(keyScenarios) + len(storedKeys); rows != len(seen) {
		t.Errorf("%d rows for %d keys", rows, len(seen))
	}
}

// writeAndReadBack runs s with a client that writes a job with all storedKeys and reads it back.
func writeAndReadBack(t *testing.T, s *scenario.Scenario) *Result {
	l, err := Open(s, 1, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	put := script.Put(job.Job{
		Notify:         job.Notify{AlertAfterFailures: 3, AlertAfter: time.Hour, Output: true},
		Name:           "a",
		Schedule:       "@manually",
		DisplayName:    "A",
		Description:    "a job",
		Owner:          "ops",
		OwnerEmail:     "ops@example.org",
		Metadata:       map[string]string{"team": "ops"},
		Labels:         map[string]string{"tier": "1"},
		Executor:       "shell",
		ExecutorConfig: map[string]string{"command": "true"},
		Processors:     map[string]map[string]string{"log": {}},
	})
	get := &orrerypb.Request{
		Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: "a", Consistent: true}},
	}
	for _, r := range []*orrerypb.Request{put, get} {
		l.Pass(5 * time.Second)
		if err := l.Ask(r, nil); err != nil {
			t.Fatal(err)
		}
	}
	l.Pass(5 * time.Second)
	return l.Finish()
}
