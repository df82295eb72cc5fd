package orrerytest

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// unsafeSetUps has the definitions that make each text of the checklist in docs/access/security.md appear.
var unsafeSetUps = map[string]string{
	"no member can run the jobs of scope": "{scope: a, run_as: [any], members: {team: a}}",
	"its notify needs the secret":         `{scope: b, run_as: [any], notify: ["slack secret://hook"]}`,
	"both run as":                         "[{scope: c, run_as: [app]}, {scope: d, run_as: [app]}]",
	"has run_as: any":                     "{scope: e, run_as: [any]}",
	"has root in run_as":                  "{scope: f, run_as: [root]}",
	"is at its quota":                     `[{scope: g, run_as: [any], quotas: {jobs: 1}}, {name: one, scope: g, schedule: "@manually", command: "true"}]`,
	"pipeline SCOPE/NAME:":                "{scope: h, run_as: [any], pipelines: [{name: ci, issuer: 'https://localhost:1', audience: orrery, claims: {repository: acme/shop}, role: write}]}",
}

// stagedElsewhere has the tests that expect the other texts, which take more than a definition.
var stagedElsewhere = map[string]string{
	"anyone can get an account":             "../internal/httpapi/login/provider_test.go",
	"set proxy-identity":                    "../internal/httpapi/people_test.go",
	"any group of that name":                "../internal/service/status/scopes_test.go",
	"has no defined scope":                  "../internal/service/gateway/catalog_test.go",
	"the rest is reserved for other scopes": "orrerytest/flood_linux_test.go",
	"the audit log is full":                 "orrerytest/flood_linux_test.go",
}

func TestTheChecklistFailsForEachUnsafeSetUp_long(t *testing.T) {
	g := newGuarded(t)
	page, err := os.ReadFile("../../docs/access/security.md")
	if err != nil {
		t.Fatal(err)
	}
	_, checklist, _ := strings.Cut(string(page), "## Checklist")
	checklist, _, _ = strings.Cut(checklist, "\n## ")
	listed := 0
	for _, row := range regexp.MustCompile("(?m)^\\| (`.*?`) \\|").FindAllStringSubmatch(checklist, -1) {
		for text := range strings.SplitSeq(strings.Trim(row[1], "`"), "`, `") {
			listed++
			setUp, ok := unsafeSetUps[text]
			if !ok {
				if source, _ := os.ReadFile(stagedElsewhere[text]); !strings.Contains(string(source), text) {
					t.Errorf("no test expects %q", text)
				}
				continue
			}
			g.do("status", "all is well")
			g.apply(setUp)
			g.poll(func() error {
				stdout, stderr, _ := run(t, "", "status", "--addr", g.addr)
				if !strings.Contains(stdout+stderr, strings.Replace(text, "SCOPE/NAME", "h/ci", 1)) {
					return fmt.Errorf("no %q in:\n%s%s", text, stdout, stderr)
				}
				return nil
			})
			if strings.Contains(setUp, "{name: one") {
				g.do("job delete --yes one")
			}
			for _, scope := range regexp.MustCompile(`{scope: (\w+)`).FindAllStringSubmatch(setUp, -1) {
				g.do("scope delete --yes " + scope[1])
			}
		}
	}
	if want := len(unsafeSetUps) + len(stagedElsewhere); listed != want {
		t.Errorf("the checklist has %d texts, want %d", listed, want)
	}
}
