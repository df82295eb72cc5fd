package orrerytest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func cronJobManifest(namespace, name, more string) string {
	return fmt.Sprintf(`---
apiVersion: batch/v1
kind: CronJob
metadata: {namespace: %s, name: %s}
spec:
  schedule: 0 6 * * *
  jobTemplate: {spec: {template: {spec: {containers: [{name: main, image: registry.example.com/report}]}}}}
  %s
`, namespace, name, more)
}

func TestImportKubernetes(t *testing.T) {
	manifests := "kind: Role\n" + cronJobManifest("shop", "report", "") + cronJobManifest("bank", "report", "") +
		cronJobManifest("bank", "report", "") + cronJobManifest("null", "idle", "suspend: true") +
		cronJobManifest("shop", "broken", "suspend: maybe")
	out, stderr, code := run(t, manifests, "job", "import", "kubernetes", "-", "--tag", "pool=batch")
	if code != exit.OK {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	for _, want := range []string{
		`(?s)name: shop-report\n.*\nkubernetes:\n.*kubernetes-namespace: "?shop:1"?\n  pool: batch\n`,
		"name: bank-report\n",
		"not batch/v1 CronJobs: Role\n",
		`"bank/report" is skipped: stdin already defines the job bank-report`,
		`"shop/broken" is skipped: spec.suspend: expected true or false`,
		"shop-report, bank-report, idle: no timeZone",
		"idle: no namespace",
		"a member whose kubernetes-namespace is the job's namespace: bank, shop\n",
		"no enabled job matches. That is expected",
		`\n2 skipped \(see above\), all others converted\n$`,
		"--jobs shop-report,bank-report &&\n.*job apply.* &&\n.*patch cronjob report -n bank .* &&\n" +
			".*patch cronjob report -n shop .*'\n",
	} {
		if !regexp.MustCompile(want).MatchString(out + stderr) {
			t.Errorf("%q is not in\n%s%s", want, out, stderr)
		}
	}
	if _, stderr, code := run(t, out, "job", "validate", "-f", "-"); code != exit.OK {
		t.Errorf("validate ends with %d: %s", code, stderr)
	}
}

func TestTheOnlyNamespaceBecomesATagUnlessAFlagSetsIt(t *testing.T) {
	for flag, want := range map[string]string{"--prefix=a-": "shop:1", "--tag=kubernetes-namespace=jobs": "jobs"} {
		manifest := strings.Replace(cronJobManifest("shop", "report", ""), "{template:", "{completions: 3, template:", 1)
		out, stderr, _ := run(t, manifest, "job", "import", "kubernetes", "-", "-o", "json", flag)
		if !strings.Contains(out, `"kubernetes-namespace": "`+want+`"`) || strings.Contains(stderr, "skipped") {
			t.Errorf("%s: expected the tag %s in\n%s%s", flag, want, out, stderr)
		}
	}
}

func TestCronJobsAreSuspendedOnlyAfterTheirJobsExist(t *testing.T) {
	agent := newFakeAgent(t)
	for flag, succeeds := range map[string]bool{"--apply": true, "--output=xml": false, "--timezone=Mars": false} {
		_, stderr, code := run(t, cronJobManifest("shop", "report", ""),
			"job", "import", "kubernetes", "-", flag, "--addr", agent.server.URL)
		if (code == exit.OK) != succeeds || strings.Contains(stderr, "kubectl patch") != succeeds {
			t.Errorf("%s: exit code %d: %s", flag, code, stderr)
		}
	}
}

func TestApplyPointsToTheImportOfCronJobs(t *testing.T) {
	agent, manifest := newFakeAgent(t), cronJobManifest("shop", "report", "")
	for _, text := range []string{manifest, `{"kind": "List", "items": [{"kind": "CronJob"}]}`} {
		_, stderr, code := run(t, text, "job", "apply", "-f", "-", "--addr", agent.server.URL)
		if code == exit.OK || !strings.Contains(stderr, "job import kubernetes") || strings.Contains(stderr,
			"unknown") {
			t.Errorf("exit code %d: %s", code, stderr)
		}
	}
	dir := t.TempDir()
	for name, text := range map[string]string{"a.yml": manifest, "b.yml": "{name: b, schedule: '@daily', command: ls}"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, stderr, code := run(t, "", "job", "validate", "-f", dir); code != exit.OK {
		t.Errorf("a CronJob in a folder of jobs is not ignored: %s", stderr)
	}
}
