//go:build linux

package livetest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/store"
)

// TestWritesOfAFormerReleaseThatVersion6Dropped_upgrade upgrades a server to the release with version 6, which refuses
// a job of its log, and then to this one.
func TestWritesOfAFormerReleaseThatVersion6Dropped_upgrade(t *testing.T) {
	former, sixth := throughSixth(t)
	for name, backup := range map[string]bool{"from the log": false, "after a backup": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, live.Options{Servers: 1, Direct: true})
			m := c.Members()[0]
			present := build(t).Agent
			letter := `Dear {{param "name"}}`
			m.Upgrade(former)
			c.up()
			c.put(api.Job{
				Name:           "one",
				Schedule:       "@manually",
				Executor:       "http",
				ExecutorConfig: map[string]string{"method": "POST", "url": newSink(t).URL, "body": letter},
			})
			for _, name := range []string{"two", "three"} {
				c.put(api.Job{Name: name, Schedule: "@manually", Executor: "shell", ExecutorConfig: c.command()})
			}
			c.call("POST", "/v1/jobs/three/toggle", nil, nil)

			c.stopWithBarriers(m, unlikeAChecksum)
			m.Upgrade(sixth)
			c.up()
			c.eventually("the raise to version 6", func() error {
				return m.Call(t.Context(), "PUT", "/v1/resources/db", map[string]int{"capacity": 1}, nil)
			})
			c.call("POST", "/v1/jobs/two/toggle", nil, nil) // it names the uid that "one" had
			if backup {
				if _, err := m.Snapshot(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			lived := c.jobs()
			if lived != "three two:disabled" {
				t.Fatalf("the release with version 6 has the jobs %s", lived)
			}

			c.exchange(m, present)
			c.reports("job one is missing", "job three lacks its latest change")
			if now := c.jobs(); now != lived {
				t.Errorf("the jobs are %s, want %s", now, lived)
			}
			if log, _ := os.ReadFile(m.LogFile()); bytes.Count(log, []byte("dropped a confirmed write")) != 2 {
				t.Error("the log does not name both jobs")
			}

			c.eventually("the raise to version 7", func() error { return c.raised(m) })
			c.exchange(m, present) // from the snapshot that has just been taken
			c.reports("job one is missing", "job three lacks its latest change")
			c.cli(present, c.cli(present, nil, "job", "dropped", "one"), "job", "apply", "-f", "-")
			var one api.Job
			c.call("GET", "/v1/jobs/one", nil, &one)
			if one.ExecutorConfig["body"] != letter {
				t.Errorf("the restored job is %+v", one)
			}
			c.reports("job three lacks its latest change")
			c.cli(present, nil, "job", "dropped", "--dismiss")
			c.reports()
		})
	}
}

// throughSixth returns the executables of a former release, and of the later one with version 6.
func throughSixth(t *testing.T) (former, sixth string) {
	former, sixth = longtest.Former(t), os.Getenv("LIVE_SIXTH")
	if sixth == "" || former == sixth {
		t.Fatal("LIVE_FORMER and LIVE_SIXTH must name two releases")
	}
	return former, sixth
}

// jobs lists the jobs by name.
func (c *cluster) jobs() string {
	var all []api.Job
	var names []string
	c.call("GET", "/v1/jobs?consistent=true", nil, &all)
	for _, j := range all {
		names = append(names, j.Name+map[bool]string{true: ":disabled"}[j.Disabled])
	}
	return strings.Join(names, " ")
}

// raised takes a snapshot, and returns an error unless it has this release's version.
func (c *cluster) raised(m *live.Member) error {
	snapshot, err := m.Snapshot(c.t.Context())
	if err != nil {
		return err
	}
	state, err := store.Open()
	if err != nil {
		return err
	}
	defer state.Close()
	if err := state.Restore(bytes.NewReader(snapshot)); err != nil || state.Meta().GetVersion() == store.Version {
		return err
	}
	return errors.New("the state has an earlier version")
}

// reports waits until the status has exactly these problems of jobs.
func (c *cluster) reports(want ...string) {
	c.t.Helper()
	c.eventually("the status", func() error {
		var s api.Status
		var got []string
		c.call("GET", "/v1/status", nil, &s)
		for _, problem := range s.Problems {
			if effect, _, found := strings.Cut(problem, ", because an upgrade"); found {
				got = append(got, effect)
			}
		}
		if !slices.Equal(got, want) || s.JobsUnknown {
			return fmt.Errorf("the problems are %q, want %q", s.Problems, want)
		}
		return nil
	})
}

// cli runs a command against the leader, and returns its output.
func (c *cluster) cli(program string, input []byte, args ...string) []byte {
	c.t.Helper()
	var said bytes.Buffer
	cmd := exec.Command(program, append(args, "--addr", c.ready().URL())...)
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = &said
	output, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("%q: %v\n%s%s", args, err, output, &said)
	}
	return output
}
