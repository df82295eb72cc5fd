package status_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAFailureThatOnlyTheArchiveHasIsRetried(t *testing.T) {
	for _, want := range []string{api.CureRun, api.CureRetry} {
		inCluster(t, func(c *cluster) {
			c.put("owed", "false", `"schedule":"0 0 0 * * * 2100","for_date":"previous"`)
			c.put("plain", "false", manual)
			c.ask("PUT", "cluster/config", `{"history_max_age":"1m"}`)
			if want == api.CureRetry {
				set := &orrerypb.SetArchive{Location: &orrerypb.ArchiveLocation{Url: "file:///archive"}}
				if err := c.client().SetArchive(set); err != nil {
					c.t.Fatal(err)
				}
			}
			c.ask("POST", "jobs/owed/run", "")
			c.ask("POST", "jobs/plain/run", "")
			time.Sleep(5 * time.Minute)
			all, err := c.reporter.Attention(c.client(), "")
			if len(all) != 2 || err != nil {
				c.t.Fatalf("%+v, %v", all, err)
			}
			for _, a := range all {
				if a.Cure.Action != want {
					c.t.Errorf("%s: %s: %v, want the action %s", a.Job, a.Cause, a.Cure, want)
				}
			}
		})
	}
}
