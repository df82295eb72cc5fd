package agent_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// whyCase is a scenario for an execution, with the expected output of orrery execution why.
type whyCase struct {
	about     string // the reason or the state
	scenario  string // what happens to a cluster of the server m1 and the agent m2, whose tag is x=y
	execution int
	want      string
}

// randomDigits matches the numbers that depend on latencies and randomness.
var randomDigits = regexp.MustCompile(`(:\d\d:|retried |code )[\d.]+`)

var whyCases = []whyCase{
	{"succeeded", "job a at 2s", 1, "It succeeded on m2 with attempt 1 of 1."},
	{
		"late",
		"job a every 20s takes 30s overlap queue",
		2,
		"It succeeded on m2 with attempt 1 of 1. It started 10s late: it waited 10s for its turn or a free member.",
	},
	{
		"early",
		"job a at 10s on x=y\nat 5s skew m2 behind 5m",
		1,
		"It succeeded on m2 with attempt 1 of 1. It started 5m early according to its member's clock: that clock or the leader's was wrong.",
	},
	{"running", "job a at 90s takes 1h", 1, "It is running on m2, attempt 1 of 1, since 2026-01-05 00:01:…Z."},
	{
		"silent member",
		"job a at 100s takes 5m on x=y\nat 110s power-loss m2",
		1,
		"It is running on m2, attempt 1 of 1, since 2026-01-05 00:01:…Z, but m2 does not respond: the attempt will be declared lost after 30s without contact.\nThe default is on_lost: retry.\nNo other member matches the job.",
	},
	{
		"silent member, wait",
		"job a at 10s takes 5m on x=y on-lost wait\nat 20s power-loss m2",
		1,
		"It is running on m2, attempt 1 of 1, since 2026-01-05 00:00:…Z, but m2 does not respond, and the job waits for it to return.\nThe job sets on_lost: wait.\nNo other member matches the job.",
	},
	{
		"running, ends",
		"job a at 100s takes 5m ignores term kill-grace 20s\nat 115s cancel a",
		1,
		"It is being stopped on m2: a user cancelled it.",
	},
	{
		"backoff",
		"job a at 90s fails always retries 2 backoff 1m",
		1,
		"Attempt 1 of 3 failed on m2 with exit code …; the next one has been waiting for a member since 2026-01-05 00:02:…Z.\nThe job sets retries: 2.",
	},
	{
		"retried",
		"job a at 2s fails first 1 retries 2 backoff 3s",
		1,
		"It succeeded on m2 with attempt 2 of 3. It was retried …s after attempt 1 failed on m2 with exit code …",
	},
	{
		"queued",
		"slots m2 1\njob b at 2s takes 5m on x=y\njob a at 110s on x=y",
		2,
		"It is waiting for a member: all matching members are full.\nm1 lacks the tag x=y; it has no x.",
	},
	{
		"resumed",
		"job a at 20s takes 5s on x=y delivery at-least-once\nat 22s partition m2 | rest for 70s\nat 75s repair a",
		2,
		"It was skipped because the member reconnected and reported the lost execution that this one was to repeat. It is a repair of execution 1.",
	},
	{
		"max_parallel",
		"job a every 50s takes 5m max-parallel 1",
		2,
		"It is waiting for an earlier execution of the job to end.\nThe job sets max_parallel: 1.",
	},
	{
		"queue",
		"job a every 50s takes 5m overlap queue",
		2,
		"It is waiting for an earlier execution of the job to end.\nThe job sets overlap: queue.",
	},
	{
		"catch-up",
		"cluster misfire-after 5s\njob a every 10s misfire all takes 1m\nat 5s crash m1 for 1m",
		3,
		"It is waiting for an earlier execution of the job to end: missed due times run one at a time.\nThe job sets misfire: all.",
	},
	{
		"replacing",
		"job a every 50s takes 5m overlap replace ignores term kill-grace 20s",
		2,
		"It is waiting for execution 1, which it replaces, to end.\nThe job sets overlap: replace.",
	},
	{
		"exit",
		"job a at 2s fails always retries 2 backoff 1s",
		1,
		"Attempt 3 of 3 failed on m2 with exit code …\nThe job sets retries: 2.",
	},
	{"timeout", "job a at 2s takes 1m timeout 5s", 1, "Attempt 1 of 1 timed out on m2.\nThe job sets timeout: 5s."},
	{
		"deadline",
		"job a at 2s takes 1m deadline 5s",
		1,
		"It was stopped on m2: it exceeded its deadline.\nThe job sets deadline: 5s.",
	},
	{
		"deadline, retries left",
		"job a at 2s fails always deadline 12s retries 10 backoff 3s max 3s",
		1,
		"Attempt 5 of 11 failed on m2 with exit code …; then it exceeded its deadline.\nThe job sets deadline: 12s.",
	},
	{
		"deadline, waits",
		"slots m2 1\njob b at 2s takes 5m on x=y\njob a at 10s on x=y deadline 5s",
		2,
		"It never started: it exceeded its deadline.\nThe job sets deadline: 5s.",
	},
	{
		"start_deadline",
		"slots m2 1\njob b at 2s takes 5m on x=y\njob a at 10s on x=y start-deadline 5s",
		2,
		"It was skipped because it could not start in time.\nThe job sets start_deadline: 5s.",
	},
	{"user", "job a at 2s takes 1m\nat 5s cancel a", 1, "It was stopped on m2: a user cancelled it."},
	{
		"user, backoff",
		"job a at 2s fails always retries 5 backoff 30s\nat 5s cancel a",
		1,
		"Attempt 1 of 6 failed on m2 with exit code …; then a user cancelled it.",
	},
	{
		"user, waits",
		"slots m2 1\njob b at 2s takes 5m on x=y\njob a at 10s on x=y\nat 15s cancel a",
		2,
		"It never started: a user cancelled it.",
	},
	{
		"replaced",
		"job a every 50s takes 1m overlap replace",
		1,
		"It was stopped on m1: a newer execution replaced it.\nThe job sets overlap: replace.",
	},
	{
		"replaced, waits",
		"slots m2 1\njob b at 2s takes 5m on x=y\njob a every 50s takes 1m on x=y overlap replace",
		2,
		"It never started: a newer execution replaced it.\nThe job sets overlap: replace.",
	},
	{
		"overlap",
		"job a every 50s takes 1m overlap skip",
		2,
		"It was skipped because execution 1 of the job had not ended.\nThe job sets overlap: skip.",
	},
	{
		"overlap, ephemeral",
		"job a every 50s takes 5m ephemeral",
		2,
		"It was skipped because execution 1 of the job had not ended.\nThe job sets ephemeral: true.",
	},
	{
		"queue_full",
		"job a every 20s takes 1m overlap queue",
		3,
		"It was skipped because the job's queue was full.\nThe default is queue_limit: 1.",
	},
	{
		"queue_full, latest",
		"job a every 20s takes 1m overlap queue queue-keep latest",
		2,
		"It was skipped because the job's queue was full.\nThe job sets queue_keep: latest.",
	},
	{
		"misfire",
		"cluster misfire-after 5s\njob a every 10s misfire skip\nat 5s crash m1 for 1m",
		1,
		"It was skipped because its due time was missed. The job does not catch up on missed due times.\nThe job sets misfire: skip.",
	},
	{
		"misfire, once",
		"cluster misfire-after 5s\njob a every 10s\nat 5s crash m1 for 1m",
		1,
		"It was skipped because its due time was missed. The job catches up on the latest missed due time only.\nThe default is misfire: once.",
	},
	{
		"misfire, all",
		"cluster misfire-after 5s\njob a every 10s misfire all misfire-max 2\nat 5s crash m1 for 1m",
		1,
		"It was skipped because its due time was missed. The job catches up on the latest 2 missed due times only.\nThe job sets misfire: all.",
	},
	{
		"misfire, too old",
		"cluster misfire-after 5s\njob a at 10s misfire-window 10s\nat 5s crash m1 for 1m",
		1,
		"It was skipped because its due time was missed, and was too old to catch up on.\nThe job sets misfire_window: 10s.",
	},
	{"unplaced", "job a every 30s on x=z misfire skip", 1, "It was skipped because no matching member was available in time. Now no member has x=z; m2 has x=y.\nThe job sets misfire: skip."},
	{
		"paused",
		"job a every 10s\nat 5s pause scheduler\nat 45s put a every 20s\nat 50s resume scheduler",
		1,
		"It was skipped because the job was edited while the schedule was paused.",
	},
	{
		"disabled",
		"job b at 10s\njob a after b\nat 5s toggle a",
		2,
		"It was skipped because the job was disabled at the time.\nThe job sets disabled: true.",
	},
	{
		"deleted",
		"slots m2 1\njob b at 2s takes 5m on x=y\njob a at 10s on x=y\nat 15s delete a",
		2,
		"It never started: its job was deleted.",
	},
	{
		"over",
		"job b at 30s\njob a after b expires 5s",
		2,
		"It was skipped because its job had expired or completed.\nThe job sets expires_at: 2026-01-05T00:00:…Z.",
	},
	{
		"silent",
		"job a at 10s takes 1m on x=y\nat 20s power-loss m2",
		1,
		"Attempt 1 of 1 was lost: m2 was unreachable for too long. No retries were left.\nThe default is retries: 0.",
	},
	{
		"silent, fail",
		"job a at 10s takes 5m on x=y on-lost fail retries 2\nat 20s power-loss m2",
		1,
		"Attempt 1 of 3 was lost: m2 was unreachable for too long.\nThe job sets on_lost: fail.",
	},
	{
		"cut_off",
		"job a at 10s takes 5m on x=y retries 1\nat 20s crash m1 for 40s",
		1,
		"It is running on m2, attempt 2 of 2, since 2026-01-05 00:01:…Z. It was retried …s after attempt 1 was lost: m2 lost contact with the leader and killed it.",
	},
	{
		"refused",
		"job a at 10s on x=y\nat firing a partition m1 > m2 for 3s\nat 11s cancel a",
		1,
		"It never started: a user cancelled it.",
	},
	{
		"restarted",
		"job a at 10s takes 5m on x=y\nat 20s power-loss m2 for 5s",
		1,
		"Attempt 1 of 1 was lost: m2 or its supervisor restarted and lost track of it. No retries were left.\nThe default is retries: 0.",
	},
	{
		"lost, retries",
		"job a at 10s takes 5m on x=y retries 1\nat 20s power-loss m2 for 5s",
		1,
		"It is running on m2, attempt 2 of 2, since 2026-01-05 00:00:…Z. It was retried …s after attempt 1 was lost: m2 or its supervisor restarted and lost track of it.",
	},
}

// simulated is a server of a simulated cluster, whose API answers from the committed state.
type simulated struct {
	httpapi.Backend
	run  *sim.Live
	text *scenario.Scenario
}

func (s *simulated) Self() gateway.Self { return gateway.Self{Name: "m1", Server: true} }
func (s *simulated) Leader() string     { return "m1" }
func (s *simulated) Ready() error       { return nil }
func (s *simulated) Standing() gateway.Standing {
	return gateway.Standing{Leader: "m1", CaughtUp: true}
}

func (s *simulated) Ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	if a := r.GetAttention(); a != nil { // the API asks by the real clock
		a.NowNs = s.text.Starts.Add(s.run.Now()).UnixNano()
	}
	return s.run.Read(r), nil
}

func (s *simulated) Members() (all []api.Member) {
	for _, name := range s.text.Members.Names() {
		m := api.Member{Name: name, Status: api.MemberAlive, Tags: map[string]string{}}
		if name == "m2" {
			m.Tags["x"] = "y"
		}
		if !s.run.Up(name) {
			m.Status = 4
		}
		all = append(all, m)
	}
	return all
}

// The simulator runs the production code in virtual time.
// The test is not parallel, as it keeps a processor busy.
func TestWhyInSimulation(t *testing.T) {
	for _, h := range whyCases {
		s, err := scenario.Parse("why", []byte("members 1 server, 1 agent\nlasts 1h\ntag m2 x=y\n"+h.scenario))
		if err != nil {
			t.Fatalf("%s: %v", h.about, err)
		}
		run, err := sim.Open(s, 1, sim.Options{})
		if err != nil {
			t.Fatal(err)
		}
		run.Pass(2 * time.Minute)
		answer := httptest.NewRecorder()
		httpapi.New(&simulated{run: run, text: s}, httpapi.Options{}).
			ServeHTTP(answer, httptest.NewRequest(
				"GET", fmt.Sprintf("http://127.0.0.1/v1/executions/%d/why", h.execution), nil,
			))
		run.Close()
		var why api.Why
		if err := json.Unmarshal(answer.Body.Bytes(), &why); err != nil {
			t.Fatalf("%s: %v: %s", h.about, err, answer.Body)
		}
		if got := randomDigits.ReplaceAllString(strings.Join(explain.Lines(why), "\n"), "$1…"); got != h.want {
			t.Errorf("%s:\n%s\nwant\n%s", h.about, got, h.want)
		}
	}
}

// reasonConstant matches the definition of a reason in the sources.
var reasonConstant = regexp.MustCompile(`(?m)^(?:const |\t)Reason\w+ +(?:orrery\.)?Reason += "(\w+)"`)

// allReasons returns the reasons that the sources define.
func allReasons(t *testing.T) (all []string) {
	t.Helper()
	for _, folder := range []string{"internal/*", "store", "actors"} {
		files, err := filepath.Glob(filepath.Join("../../..", folder, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			for _, found := range reasonConstant.FindAllStringSubmatch(read(t, file), -1) {
				all = append(all, found[1])
			}
		}
	}
	for _, reason := range execution.Reasons {
		if !slices.Contains(all, string(reason)) {
			t.Errorf("the reason %s is not found in the sources", reason)
		}
	}
	return all
}
