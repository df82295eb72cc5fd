package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/sim/report"
)

// A campaign resumes where it stopped, records each failure once with its smallest scenario, and skips the
// workloads that this machine cannot run.
func TestCampaignResumes(t *testing.T) {
	file := filepath.Join(t.TempDir(), "new", "campaign.json")
	var asked []string
	execute := func(_ context.Context, args ...string) (out, errs []byte, err error) {
		text := strings.Join(args, " ")
		asked = append(asked, text)
		switch {
		case args[0] == "shrink":
			return []byte("members 1 server\n"), nil, nil
		case args[0] == "test":
			return []byte("=== RUN   TestCampaign\n    model_test.go:1: 404, want 200\n    model_test.go:2: 90 calls, seeds 1 to 200\n"), nil, errBroken
		case strings.Contains(text, "sandbox"):
			return nil, []byte("no compiler\n"), errors.New("exit status 2")
		}
		return []byte(`{"promise":"calm","job":"a","kind":"a leader is missing","runs":1,"seed":7,"evidence":["no leader"],"file":"x.scenario","engine":"model"}` + "\n" +
			`{"runs":3,"broken":1,"virtual_seconds":7200,"real_seconds":30,"probes":["a-probe"],"probes_known":9,"judged":{"calm":3},"faults":{"crash":5}}` + "\n"), nil, errBroken
	}
	steps := func(n int) (said []string) {
		c, err := openCampaign(file, "v1", report.Commit{})
		if err != nil {
			t.Fatal(err)
		}
		c.jobs = 2
		c.execute = execute
		for range n {
			text, err := c.next(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			said = append(said, text)
		}
		return said
	}
	said := append(steps(5), steps(9)...)
	if !slices.Contains(said, "swarms of faults, sandbox: skipped: exit status 2: no compiler") {
		t.Errorf("it prints %q", said)
	}
	var seeds []string
	small := 0
	for _, a := range asked {
		if rest, ok := strings.CutPrefix(a, "random --seeds "); ok {
			seeds = append(seeds, strings.Fields(rest)[0])
		}
		if strings.HasPrefix(a, "shrink x.scenario --promise calm ") {
			small++
		}
	}
	for i := 1; i < len(seeds); i++ {
		var first, last, next uint64
		fmt.Sscanf(seeds[i-1], "%d..%d", &first, &last)
		fmt.Sscanf(seeds[i], "%d..", &next)
		if next != last+1 {
			t.Errorf("the seeds are %q", seeds)
		}
	}
	if len(seeds) < 2 || small != 1 {
		t.Errorf("seeds %q, and %d failures were shrunk", seeds, small)
	}
	page, err := os.ReadFile(reportPath(file))
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range []string{
		"release v1", "cluster-settles of a", "members 1 server", "no leader",
		"crash", "of 9", "404, want 200", "broken in 2 ways.",
	} {
		if !strings.Contains(string(page), part) {
			t.Errorf("the page lacks %q", part)
		}
	}
	if err := os.WriteFile(file, []byte("{"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := openCampaign(file, "v1", report.Commit{}); err == nil ||
		!strings.Contains(err.Error(), "not a campaign") {
		t.Errorf("error %v for another file", err)
	}
}

// This runs the real API model test for one seed, so that neither side can change the summary line alone.
func TestCampaignReadsAPIModelSummary(t *testing.T) {
	t.Parallel()
	c, err := openCampaign(filepath.Join(t.TempDir(), "campaign.json"), "v1", report.Commit{})
	if err != nil {
		t.Fatal(err)
	}
	c.execute = func(ctx context.Context, args ...string) (out, errs []byte, err error) {
		test := exec.CommandContext(ctx, "go", append(args, "-for", "1ns")...)
		test.Dir = "../.."
		out, err = test.CombinedOutput()
		return out, out, err
	}
	kind := &workloads[slices.IndexFunc(workloads, func(k workload) bool { return k.test })]
	source := c.source(kind)
	text, err := c.nextTests(t.Context(), kind, source)
	if err != nil || source.Runs != 1 || source.Next != 2 ||
		source.Broken != 0 || source.Judged["api-as-documented"] == 0 {
		t.Errorf("%s, error %v: %+v", text, err, source)
	}
}

func TestCampaignErrors(t *testing.T) {
	checkErrors(t, "campaign", map[string]expected{
		"no file":    {args: nil, err: "name one file"},
		"the page":   {args: []string{"x.html"}, err: "x.html would be overwritten by the HTML report"},
		"no time":    {args: []string{"x", "--for", "0s"}, err: "--for 0s: want a time such as 8h"},
		"no workers": {args: []string{"x", "--jobs", "0"}, err: "--jobs 0: want at least 1"},
	})
}
