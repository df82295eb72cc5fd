package orrerytest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/idtoken/idtokentest"
)

// The scopes, the job and the commands are those that docs/integrate/ci.md prints.
func TestPipelinesAsDocumented_long(t *testing.T) {
	g, ci := newGuarded(t), idtokentest.Start(t)
	page, err := os.ReadFile("../../docs/integrate/ci.md")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer(
		"https://token.actions.githubusercontent.com",
		ci.URL,
		"https://gitlab.com",
		ci.URL,
		"https://orrery.example.com",
		g.url,
		"\n   ",
		"\n",
	).Replace
	github, rest, _ := strings.Cut(string(page), "## GitLab")
	blocks := func(s string) [][]string {
		return regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(s, -1)
	}
	atGitHub, others := blocks(text(github)), blocks(text(strings.ReplaceAll(rest, "\n   ", "\n      ")))
	steps := regexp.MustCompile(`run: (.*)`).FindAllStringSubmatch(github, -1)
	plan, apply := steps[0][1], steps[1][1]

	repository := t.TempDir()
	commit := func(name, definition string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Join(repository, "jobs"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(repository, "jobs", name), []byte(definition), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	env := map[string]string{"ORRERY_ID_TOKEN": "github"}
	step := func(script string, passes bool, want string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-c", `orrery() { "$0" "$@"; }; `+script, g.program)
		cmd.Dir = repository
		cmd.Env = []string{"ORRERY_ADDR=" + g.url, "HOME=" + repository}
		for name, value := range env {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
		if out, err := cmd.CombinedOutput(); (err == nil) != passes || !strings.Contains(string(out), want) {
			t.Fatalf("%s: %v, want %q in:\n%s", script, err, want, out)
		}
	}

	g.apply(atGitHub[0][1])
	commit("sitemap.yml", atGitHub[1][1])
	step(apply, false, "id-token: write")
	env = ci.Runner(idtokentest.GitHub("acme/shop", "main"))
	env["ORRERY_ID_TOKEN"] = "github"
	step(apply, true, "shop-sitemap")
	g.do("audit --scope shop", `shop/deploy \(acme/shop@refs/heads/main\).* anna +4711 +0123456789ab`)
	const noWarning = `! orrery status 2>&1 | grep "pipeline shop/"`
	step(noWarning, true, "")
	step(`ORRERY_TOKEN=$(orrery token exchange) ORRERY_ID_TOKEN= orrery whoami`, true, "write in shop")

	env = map[string]string{"ORRERY_ID_TOKEN": ci.Sign(g.url, idtokentest.GitHub("acme/shop", "feature"))}
	g.apply(
		"[{scope: billing, run_as: [billing]}, {name: billing-export, scope: billing, schedule: '@daily', command: x}]",
	)
	commit("more.yml", "{name: shop-more, schedule: '@daily', command: x}")
	step(plan, true, "shop-more")
	step(apply, false, "needs the role write")
	commit("more.yml", "{name: billing-export, schedule: '@daily', command: x}")
	step(plan, false, "the name is taken")
	commit("more.yml", "{name: shop-more, needs: [{job: billing-export}], command: x}")
	step(plan, false, "need the role read in that scope")

	g.apply(others[0][1])
	g.apply(others[2][1])
	step(apply, false, "no pipeline names the token's repository")
	tag := idtokentest.GitLab("acme/shop", "main")
	tag["ref_type"], tag["ref_path"] = "tag", "refs/tags/main"
	env["ORRERY_ID_TOKEN"] = ci.Sign(g.url, tag)
	step(apply, false, `expects another ref_type than "tag"`)
	env["ORRERY_ID_TOKEN"] = ci.Sign(g.url, idtokentest.GitLab("acme/shop", "main"))
	step(noWarning, true, "")
	step(apply, true, "shop-more")
	g.apply("{scope: billing, run_as: [billing]}")
	step(plan, true, "")
	step(apply, true, "")
	g.do("job detach billing-export --from shop --yes", "detached")
	step(apply, false, "parent job not found")
	g.do("job delete billing-export --yes")
}
