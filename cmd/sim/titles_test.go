package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/report"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// renamed has the titles of the promises that the releases know only by name.
var renamed = map[string]string{
	"foretold": "lateness-reported",
	"handed":   "parameters-passed",
	"mended":   "repairs-only-failures",
	"heard":    "pinged-or-missed",
	"apart":    "scopes-respected",
	"within":   "capacity-respected",
	"calm":     "cluster-settles",
}

// unsettled breaks cluster-settles: an election over this network takes seconds.
const unsettled = "members 3 servers\nlasts 8s\nnetwork latency 500ms\nat 4s power-loss all\npromise calm within 1ms of heal\n"

func TestFilesAndGoTakeNamesAndTitles(t *testing.T) {
	for name, title := range renamed {
		for _, word := range []string{name, title} {
			if p, ok := promise.Find(word); !ok || p.Name != name {
				t.Errorf("Find(%q) is %q", word, p.Name)
			}
			s := parse(
				t, "x", []byte("members 1 server\nlasts 1s\nknob ignore-tags\npromise "+word+"\nmust-break "+word),
			)
			waiving := parse(t, "x", []byte("members 1 server\nlasts 1s\nwaive "+word+` because "it is hard"`))
			for _, got := range []scenario.PromiseName{
				s.Promises[0].Name,
				s.MustBreaks[0].Promise,
				waiving.Waivers[0].Promise,
			} {
				if string(got) != name {
					t.Errorf("%s is parsed as %s, want %s", word, got, name)
				}
			}
			text := string(scenario.Print(s)) + string(scenario.Print(waiving))
			if strings.Count(text, " "+title) != 3 {
				t.Errorf("want %s three times in:\n%s", title, text)
			}
			if text := string(printForAnyBuild(s)) +
				string(printForAnyBuild(waiving)); strings.Count(text, " "+name) != 3 ||
				strings.Contains(text, title) {
				t.Errorf("an older build needs %s three times in:\n%s", name, text)
			}
		}
	}
	for _, name := range scenario.PromiseNames() {
		if got, want := name.Title(), promise.Title(string(name)); got != want {
			t.Errorf("%s is %s in files and %s in reports", name, got, want)
		}
	}
}

func TestVerdictsKeepTheirNames(t *testing.T) {
	r, err := sim.Run(parse(t, "x", []byte(strings.Replace(unsettled, "calm", "cluster-settles", 1))), 1, sim.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if !isBroken(r, string(scenario.Calm)) {
		t.Errorf("no broken verdict is named %s: %v", scenario.Calm, r.Verdicts)
	}
}

func TestPeopleReadTitlesAndProgramsBoth(t *testing.T) {
	const must = unsettled + "knob ignore-tags\nmust-break cluster-settles\n"
	checkCalls(t, map[string]expected{
		"text": {args: []string{"run", "-"}, in: unsettled, code: 1, out: "BROKEN cluster-settles: "},
		"JSON": {
			args: []string{"run", "-", "--format", "json"},
			in:   unsettled,
			code: 1,
			out:  `{"name":"calm","title":"cluster-settles","kept":false`,
		},
		"JUnit": {
			args: []string{"run", "-", "--format", "junit"},
			in:   unsettled,
			code: 1,
			out:  "name=\"calm\">\n      <properties>\n        <property name=\"title\" value=\"cluster-settles\">",
		},
		"JUnit of must-break": {
			args: []string{"run", "-", "--format", "junit"},
			in:   must,
			out:  "name=\"must-break calm\">\n      <properties>\n        <property name=\"title\" value=\"must-break cluster-settles\">",
		},
		"a finding": {
			args: []string{"explore", "-", "--seeds", "1", "--format", "json", "--out", t.TempDir()},
			in:   unsettled,
			code: 1,
			out:  `{"promise":"calm","title":"cluster-settles",`,
		},
		"a flag by name": {
			args: []string{"shrink", tiny, "--seed", "1", "--promise", "calm"},
			code: 2,
			err:  "keeps cluster-settles with seed 1",
		},
		"a flag by title": {
			args: []string{"shrink", tiny, "--seed", "1", "--promise", "cluster-settles"},
			code: 2,
			err:  "keeps cluster-settles with seed 1",
		},
	})
	flag := "cluster-settles"
	if err := resolvePromise(&flag); err != nil || flag != "calm" {
		t.Errorf("--promise cluster-settles selects %q: %v", flag, err)
	}
}

func TestCampaignOfAReleaseOpens(t *testing.T) {
	file := filepath.Join(t.TempDir(), "campaign.json")
	const released = `[{"release":"1.0.0","begun":"2026-12-01T10:00:00Z","sources":[{"name":"random scenarios","next":3,"runs":2,"judged":{"calm":31}}],
		"failures":[{"source":"random scenarios","promise":"calm","kind":"no leader","runs":1,"seed":2,"evidence":["no leader"]}]}]`
	if err := os.WriteFile(file, []byte(released), 0o644); err != nil {
		t.Fatal(err)
	}
	c, err := openCampaign(file, "1.0.0", report.Commit{})
	if err != nil {
		t.Fatal(err)
	}
	c.fail(t.Context(), "random scenarios", jsonFinding{
		Promise: "calm",
		Title:   "cluster-settles",
		Kind:    "no leader",
		Runs:    2,
	})
	if err := c.save(); err != nil {
		t.Fatal(err)
	}
	if f := c.current.Failures; len(f) != 1 || f[0].Promise != "calm" || f[0].Runs != 3 {
		t.Errorf("the known failure was not continued: %+v", f)
	}
	page, err := os.ReadFile(reportPath(file))
	if err != nil || bytes.Count(page, []byte("cluster-settles")) != 2 || bytes.Contains(page, []byte("calm")) {
		t.Errorf("want the title for the failure and for the checks: %v\n%s", err, page)
	}
}
