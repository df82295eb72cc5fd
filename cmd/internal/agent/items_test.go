package agent_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
)

// An execution with items is one element of a list, and each item has its own history, in the state and in the archive.
func TestItemsHaveTheirOwnHistory(t *testing.T) {
	t.Parallel()
	server, _ := serverAndWorker(t, archivetest.Start(t).Location)
	job := shell("billing", "@manually", "echo billed $customer")
	job["history"] = 1
	job["each"] = map[string]any{"customer": []string{"acme", "globex"}}
	server.must("POST", "/v1/jobs", job)
	old := server.runToEnd("billing")
	server.flushArchive()
	latest := server.runToEnd("billing")

	for query, want := range map[string][]string{
		"":                         {latest, old},
		"&item=globex":             {latest + ".1", old + ".1"},
		"&item=initech":            nil,
		"&items=true":              {latest + ".0", latest + ".1", old + ".0", old + ".1"},
		"&items=true&state=failed": nil,
		"&member=nobody":           nil,
	} {
		if ids, _ := server.listed("/v1/jobs/billing/executions?limit=5" + query); !slices.Equal(ids, want) {
			t.Errorf("%s lists %v, want %v", query, ids, want)
		}
	}
	if dkron := server.executions("billing"); len(dkron) != 1 {
		t.Errorf("a client of Dkron sees %v", dkron)
	}
	if _, text := server.ask("POST", "/v1/jobs:test", job); !strings.Contains(text, "billed acme") {
		t.Errorf("a test does not run the first item: %s", text)
	}
	for _, id := range []string{old, latest} {
		execution := "/v1/jobs/billing/executions/" + id
		for path, want := range map[string]string{
			execution:               "all 2 items succeeded",
			execution + ".1":        `"item":"globex"`,
			execution + ".1/output": "billed globex",
			execution + ".2":        "has no execution",
			execution + "/output":   "expected one of " + id + ".0 to " + id + ".1",

			"/v1/executions/" + id + ".0/why":            "It is the item acme",
			"/v1/executions/" + id + "/items?search=GLO": `[{"id":"` + id + `.1"`,
			"/v1/executions/" + id + "/items?state=ok":   "expected any of",
		} {
			if _, text := server.ask("GET", path, nil); !strings.Contains(text, want) {
				t.Errorf("%s: no %q in %s", path, want, text)
			}
		}
	}
}

func TestTheClientFollowsItems(t *testing.T) {
	t.Parallel()
	server, _ := serverAndWorker(t, archivetest.Start(t).Location)
	job := shell("billing", "@manually", "echo billed $n; test $n != 1")
	job["each"] = map[string]any{"n": 3}
	job["parallel"] = 1
	server.must("POST", "/v1/jobs", job)
	c, ctx := succeed(public.New(server.api, public.Options{})), t.Context()
	run, err := c.Run(ctx, "billing")
	if err != nil {
		t.Fatal(err)
	}
	var output strings.Builder
	if err := c.Follow(ctx, run, &output); err != nil ||
		!regexp.MustCompile(`(?s)billed 0.*billed 1.*billed 2`).MatchString(output.String()) {
		t.Errorf("%v: %q", err, &output)
	}
	if whole, err := c.Wait(ctx, run); err != nil || whole.Success ||
		whole.ID != run.ID || whole.ExitCode != 1 || whole.Progress.Succeeded != 2 {
		t.Errorf("%v: %+v", err, whole)
	}
	if items, err := c.Items(ctx, run); err != nil || len(items) != 3 ||
		items[0].Item != "1" || items[0].State != "failed" {
		t.Errorf("%v: %+v", err, items)
	}
}
