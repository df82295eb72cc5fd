//go:build linux

package web_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/idtoken/idtokentest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestATeamShowsAndEditsItsPipelines_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	o := newOffice(t)
	o.ask("POST", "v1/jobs:apply", `
scope: finance
run_as: any
read_tokens: [shop/deploy]
pipelines:
- {name: deploy, issuer: "https://token.actions.ci.invalid", audience: "https://orrery.example.com", role: write, claims: {repository: acme/finance, ref: refs/heads/main}}
- {name: review, issuer: "https://token.actions.ci.invalid", audience: "https://orrery.example.com", role: read, claims: {repository: acme/finance}}
`)
	o.as(t, "admin", o.issue("finance", "admin"), "scopes", func(_ *testing.T, b *browsertest.Tab) {
		b.Says("deploy: write, for CI runs at token.actions.ci.invalid")
		b.Says("shop/deploy")
		inspect(b, "team-pipelines")
		b.Press("Edit finance")
		b.Says("No changes to finance")
		b.Fill("Definition", strings.Replace(
			browsertest.JS[string](b, `document.querySelector("textarea").value`), "refs/heads/main", "refs/heads/*", 1,
		))
		b.Says("anyone who can push a branch")
		b.Says("pipelines.deploy.claims.ref")
		inspect(b, "team-pipelines-edit")
		b.Press("Save")
		b.Says("ref=refs/heads/*")
	})
}

func TestTheAuditLogShowsAPipelinesRun_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	o, ci := newOffice(t), idtokentest.Start(t)
	o.ask("POST", "v1/jobs:apply", fmt.Sprintf(`{scope: lab, run_as: any, pipelines:
  [{name: deploy, issuer: %q, audience: orrery, role: write, claims: {repository: acme/lab}}]}`, ci.URL))
	exchange := fmt.Sprintf(`{"id_token":%q}`, ci.Sign("orrery", idtokentest.GitHub("acme/lab", "main")))
	var pass struct{ Token string }
	if err := json.Unmarshal(o.ask("POST", "v1/tokens:exchange", exchange), &pass); err != nil {
		t.Fatal(err)
	}
	o.token = pass.Token
	o.ask("POST", "v1/jobs:apply", `{name: sample, schedule: "@manually", command: "true"}`)
	o.as(t, "root", rootToken, "cluster", func(_ *testing.T, b *browsertest.Tab) {
		b.Says("(anna, run 4711, commit 0123456789ab)")
		inspect(b, "audit-pipeline")
	})
}
