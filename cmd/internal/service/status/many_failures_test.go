package status_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// failMany leaves more failed jobs than an overview shows, and older ones with something special.
func (c *cluster) failMany() (names []string) {
	failure := execution.Result{ExitCode: 1, Reason: execution.ReasonExit}
	c.put("parent known unheard lost", "hang", manual)
	c.put("child", "true", `"needs":["parent"]`)
	c.end("parent known unheard", failure)
	c.lose("lost")
	c.ask("PUT", "jobs/known/acknowledgement", "")
	c.failing = []gateway.Undelivered{
		{Job: "unheard", Receiver: "ops", Err: "refused", Made: time.Now(), Since: time.Now(), At: time.Now()},
	}
	for i := range 30 {
		names = append(names, fmt.Sprint("plain-", i))
		c.put(names[i], "hang", manual)
		c.end(names[i], failure)
	}
	return append(names, "parent", "child", "known", "unheard", "lost")
}

func TestAnOverviewCountsTheFailuresThatItDoesNotExamine(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.failMany()
		whole := c.reporter.Status(c.client())
		o, err := c.reporter.Overview(c.client())
		if err != nil {
			t.Fatal(err)
		}
		totals := func(s api.Status) string {
			return fmt.Sprint(s.AllAttention, s.AllFailed, s.AllAcknowledged, s.AllEntries, s.AttentionKinds)
		}
		if totals(o.Status) != totals(whole) || whole.AllFailed != 34 {
			t.Errorf("the overview counts %s, and the status %s", totals(o.Status), totals(whole))
		}
		if o.Attention[0].Job != "plain-29" || o.Attention[19].Job != "plain-10" {
			t.Errorf("it does not list the latest failures: %+v", o.Attention)
		}
		if !slices.ContainsFunc(o.Problems, func(p string) bool { return strings.HasPrefix(p, "28 more") }) {
			t.Errorf("it does not say how many it has left out:\n%s", strings.Join(o.Problems, "\n"))
		}
	})
}

func TestAPageOfJobsHasTheReasonsOfTheWholeList(t *testing.T) {
	inCluster(t, func(c *cluster) {
		names := c.failMany()
		whole, err := c.reporter.Attention(c.client(), "")
		if err != nil {
			t.Fatal(err)
		}
		for page := range slices.Chunk(names, 2) {
			want := slices.DeleteFunc(slices.Clone(whole), func(a api.Attention) bool { return !slices.Contains(page, a.Job) })
			got, err := c.reporter.AttentionOfPage(c.client(), append(page, "deleted"))
			if diff := cmp.Diff(want, got); err != nil || diff != "" || len(got) < len(page) {
				t.Errorf("%v: %v: %s", page, err, diff)
			}
		}
	})
}

func TestALongListSaysWhereTheOtherCausesAre(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.put("invoice", "hang", manual+`,"params":{"c":{}},"overlap":"allow"`)
		for i := range 501 {
			c.ask("POST", "jobs/invoice/run", fmt.Sprintf(`{"c":"%d"}`, i))
		}
		time.Sleep(time.Second) // a member that asks for its session before the leader has taken over must ask again
		for len(c.server.Machine.Running()) > 0 {
			c.end("", execution.Result{ExitCode: 1, Reason: execution.ReasonExit})
		}
		all, err := c.reporter.Attention(c.client(), "invoice")
		if err != nil || len(all) != 501 {
			t.Fatalf("%d entries: %v", len(all), err)
		}
		if !strings.HasSuffix(all[500].Cause, "execution get "+all[500].Execution) {
			t.Errorf("the last entry is %+v", all[500])
		}
	})
}

func TestAMemberThatNearsItsMemoryLimitIsAProblem(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.memory = &api.MemoryUse{Used: 900 << 20, Limit: 1 << 30}
		if text := c.shows("memory:a").Findings[0].Text; !strings.Contains(text, "900 of the 1024 MiB") {
			t.Error(text)
		}
		c.memory = nil
		c.shows("")
	})
}
