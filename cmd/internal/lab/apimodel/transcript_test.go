package apimodel

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

var transcriptFile = flag.String(
	"transcript", "", "write the requests and answers of 200 seeds to this file, to compare two commits",
)

// The API's answers depend only on the calls and their times. So two commits that write the same
// transcript behave alike.
func TestSameCallsSameAnswers(t *testing.T) {
	for seed := range 2 {
		if diff := cmp.Diff(transcript(t, seed), transcript(t, seed)); diff != "" {
			t.Errorf("seed %d is answered in two ways:\n%s", seed, diff)
		}
	}
	if *transcriptFile == "" {
		return
	}
	var all strings.Builder
	for seed := range 200 {
		fmt.Fprintf(&all, "# seed %d\n%s", seed, transcript(t, seed))
	}
	if err := os.WriteFile(*transcriptFile, []byte(all.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// transcript returns the calls of a seed with their answers. It adds the requests that the model cannot predict.
func transcript(t *testing.T, seed int) string {
	var text strings.Builder
	synctest.Test(t, func(t *testing.T) {
		r := newRun()
		defer func() {
			_ = r.world.state.Close()
			time.Sleep(time.Hour) // for background work to notice that nobody asks any more
		}()
		r.heard = func(request string, status int, header map[string][]string, body string) {
			fmt.Fprintf(&text, "%s\n%d", request, status)
			for _, name := range slices.Sorted(maps.Keys(header)) {
				fmt.Fprintf(&text, " %s=%s", name, header[name])
			}
			fmt.Fprintf(&text, "\n%s\n", body)
		}
		for i, s := range steps.Example(seed) {
			if err := r.do(s); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if r.model.unsure {
				break
			}
			if i%8 == 7 {
				r.survey(s.Name)
			}
		}
		for nth := 0; nth < len(r.made) && !r.model.unsure; nth++ {
			_ = r.again(nth) // TestAPIMatchesModel_heavy judges the answers
		}
		r.writeBeyondTheModel()
		for _, name := range names {
			r.survey(name)
		}
	})
	return text.String()
}

// survey reads all summaries and forecasts, and those of one job.
func (r *run) survey(job string) {
	time.Sleep(time.Until(r.world.start.Add(r.world.now))) // the API's clock catches up with that of the actors
	for _, path := range []string{
		"/v1/jobs",
		"/v1/jobs?_sort=next&_order=DESC&q=a",
		"/v1/jobs?status=failed",
		"/v1/status",
		"/v1/overview",
		"/v1/upcoming",
		"/v1/busy",
		"/v1/stats",
		"/v1/audit",
		"/v1/executions",
		"/v1/executions/1/why",
		"/v1/executions/3/why",
		"/v1/executions/2",
		"/v1/schedule/held",
		"/v1/pauses",
		"/v1/resources",
		"/v1/calendars",
		"/v1/secrets",
		"/v1/cluster/config",
		"/v1/schedules:crowd?schedule=0+*/10+*+*+*+*",
		"/v1/schedules:check?schedule=0+0+1+*+*",
		"/v1/pauses/of-" + job + "/held",
	} {
		r.ask("GET", path, "", "")
	}
	for _, path := range []string{
		"", "/next", "/why", "/outlook", "/chain", "/chain/runs", "/definition",
		"/versions", "/executions", "/bookings", "/backfill",
	} {
		r.ask("GET", "/v1/jobs/"+job+path, "", "")
	}
}

// writeBeyondTheModel makes each of the writes that the model does not know, and repeats it with its key.
func (r *run) writeBeyondTheModel() {
	const list = `[{"name":"a","schedule":"@every 5m","command":"false"},{"name":"e","schedule":"0 */10 * * * *","command":"hang"},{"name":"f","needs":[{"job":"e"}],"command":"true"}]`
	for i, w := range []struct{ method, path, body string }{
		{"POST", "/v1/jobs:plan?prune=true", list},
		{"POST", "/v1/jobs:apply", list},
		{"POST", "/v1/jobs:move", `{"moves":[{"job":"e","from":"0 */10 * * * *","to":"0 7 * * * *"},{"job":"a","from":"@every 5m","to":"@every 7m"}]}`},
		{"POST", "/v1/jobs:bulk", `{"action":"run","jobs":["e","nobody"]}`},
		{"POST", "/v1/jobs:bulk", `{"action":"disable","jobs":["b"]}`},
		{"POST", "/v1/jobs/e/skip", ""},
		{"POST", "/v1/jobs/a/pause?until=1h", ""},
		{"POST", "/v1/backfills", `{"jobs":["e"],"from":"1999-12-30","to":"1999-12-30"}`},
		{"DELETE", "/v1/jobs/e/backfill", ""},
		{"POST", "/v1/executions/1/retry", ""},
		{"POST", "/v1/executions/2/done", ""},
		{"POST", "/v1/jobs:bulk", `{"action":"delete","jobs":["e","f"]}`},
	} {
		for range 2 {
			time.Sleep(time.Until(r.world.start.Add(r.world.now)))
			r.ask(w.method, w.path, w.body, fmt.Sprint("beyond-", i))
			r.world.pass(time.Second)
		}
	}
	r.world.pass(20 * time.Minute)
}
