//go:build linux

package livetest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestAnOlderWorkerGetsOnlyWhatItCanRun_upgrade has a server, a worker of an earlier release, and one of this release.
func TestAnOlderWorkerGetsOnlyWhatItCanRun_upgrade(t *testing.T) {
	former := longtest.Former(t)
	c := newCluster(t, live.Options{Servers: 1, Agents: 2, Direct: true, Tags: map[string]map[string]string{
		"m2": {"pool": "workers", "age": "old"}, "m3": {"pool": "workers"},
	}})
	c.Member("m2").Upgrade(former)
	c.up()
	const old, both = `{"age":"old"}`, `{"pool":"workers"}`
	apply := func(items, login, deploy string) {
		c.call("POST", "/v1/jobs:apply", json.RawMessage(fmt.Sprintf(`[
			{"name":"items","schedule":"@manually","tags":%s,"each":{"shards":2},"command":"test $ORRERY_TOTAL = 2"},
			{"name":"login","schedule":"@manually","tags":%s,"command":"echo token=sesame >$ORRERY_RESULTS"},
			{"name":"deploy","needs":[{"job":"login"}],"tags":%s,"params":{"token":{"secret":true}},"command":"test $token = sesame"}]`,
			items, login, deploy)), nil)
	}
	var members []api.Member
	c.eventually("the worker's report", func() error {
		c.call("GET", "/v1/members", nil, &members)
		if len(members) < 3 || (members[1].Missing == nil && members[1].Resources == nil) {
			return fmt.Errorf("the members are %+v", members)
		}
		return nil
	})
	tooOld := slices.Contains(members[1].Missing, "secret_results")
	waits := func(job string) {
		c.eventually(job+" names the worker", func() error {
			var all []api.Execution
			c.call("GET", "/v1/executions", nil, &all)
			i := slices.IndexFunc(all, func(x api.Execution) bool { return x.JobName == job })
			if i < 0 {
				return fmt.Errorf("the executions are %+v", all)
			}
			if !tooOld {
				return nil
			}
			x := all[i]
			var why api.Why
			c.call("GET", fmt.Sprintf("/v1/executions/%d/why", x.Group), nil, &why)
			if !strings.Contains(why.Text, "m2 must be upgraded") ||
				!strings.Contains(x.WaitsFor, "m2 must be upgraded") {
				return fmt.Errorf("it waits for %q, and why says %q", x.WaitsFor, why.Text)
			}
			t.Log(why.Text)
			return nil
		})
	}

	apply(old, old, old)
	c.call("POST", "/v1/jobs/items", nil, nil)
	c.call("POST", "/v1/jobs/login", nil, nil)
	waits("items")
	waits("login")
	apply(both, both, old)
	waits("deploy")
	apply(both, both, both)
	for _, job := range []string{"items", "login", "deploy"} {
		if x := c.ended(job); !x.Success || (tooOld && x.NodeName == "m2") {
			t.Errorf("%s ended as %+v", job, x)
		}
	}
}
