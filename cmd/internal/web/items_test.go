//go:build linux

package web_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestItems_long follows an operator through the pages of a job with each.
func TestItems_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	playStories(t, []story{
		{"a thousand items stop, and are repaired", repairsItems},
		{"a list is wrong", showsABadList},
		{"the keys of a roll are shown and kept", keepsTheKeysOfARoll},
	})
}

func repairsItems(m *member, b *browsertest.Tab) {
	dir := m.t.TempDir()
	create := func(name string) {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o644); err != nil {
			m.t.Fatal(err)
		}
	}
	list := `"customer-0"`
	for i := 1; i < 1024; i++ {
		list += fmt.Sprintf(`,"customer-%d"`, i)
	}
	command := fmt.Sprintf(`echo "billing $customer"; case $ORRERY_INDEX in 17|20) echo no address for $customer; exit 3;; 18|19) until test -e %s/go; do sleep 0.1; done;; esac`, dir)
	m.ask("POST", "v1/jobs", fmt.Sprintf(`{"name":"invoice","schedule":"@manually","each":{"customer":[%s]},"params":{"customer":{}},"parallel":2,"stop_after":2,"command":%q}`, list, command))
	goTo(b, "jobs/invoice")
	b.Says("for each customer")
	b.Press("Run now")
	b.Check("the item is not asked for", `!document.querySelector("dialog .params input")`)
	b.Press("Run")
	b.Says("17 of 1024 items succeeded, 1 failed, 2 running, 1004 waiting")
	inspect(b, "items-job")
	b.Press("Follow the log")
	b.Says("The others wait for their turn")
	b.Says("billing customer-17")
	b.Check("the failed item is first, of a few", `document.querySelector(".items .track-label").textContent.startsWith("customer-17") && document.querySelectorAll(".items .track-row").length < 12`)
	inspect(b, "items-running")

	create("go")
	b.Says("No more items were started after 2 failures")
	b.Fill("Find an item", "customer-1023")
	b.Press("customer-1023")
	b.Says("1023): not started")
	b.Check("no other item's output is shown", `!document.querySelector(".output").textContent.includes("billing")`)
	b.Fill("Find an item", "customer-2")
	b.Press("Show more of 111")
	b.Wait(`document.querySelectorAll(".items .track-label a").length === 108`)
	b.Press("customer-20")
	b.Wait(`document.querySelector(".output").textContent.includes("no address for customer-20")`)
	goTo(b, "executions")
	b.Says("2 failed")
	inspect(b, "items-list")

	goTo(b, "jobs/invoice")
	matches(b, ".failure", "customer-17: exit code 3.*no address for customer-17")
	inspect(b, "items-job-failed")

	goTo(b, "jobs/invoice/edit")
	b.Wait(`document.querySelector("textarea")?.value.includes("stop_after: 2")`)
	b.Says("No changes")
	goTo(b, "executions/"+executionsOf(m, "invoice", "")[0].ID)
	b.Says("no address for customer-17")
	inspect(b, "items-failed")
	b.Press("Retry")
	b.Says("that did not succeed will run again")
	b.Press("Retry")
	b.Says("Repairs invoice")
	b.Says("Failed: customer-17 (exit code 3), customer-20 (exit code 3)")
}

func showsABadList(m *member, b *browsertest.Tab) {
	m.ask(
		"POST", "v1/jobs", `{"name":"any","params":{"list":{}},"each":{"word":{"from":"list"}},"command":"echo $word"}`,
	)
	m.ask("POST", "v1/jobs/any/run?wait=1m", `{"list":"a,b"}`)
	goTo(b, "executions/"+executionsOf(m, "any", "")[0].ID)
	b.Says("is not a list")
	inspect(b, "items-bad-list")
}

func keepsTheKeysOfARoll(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", `
- {name: split, schedule: "@manually", command: "true"}
- {name: pack, needs: [{job: split}], member_of: split, each: {part: {from: split.parts}}, parallel: [1, 25%],
   stop_after: 10%, approval: {role: write, within: 8h}, command: echo one}
`)
	const keys = "for each part of split.parts.*first 1, then 25% at a time.*stops once 10% have failed" +
		".*on the member of split.*needs approval by a person with the role write within 8h[^0]"
	goTo(b, "jobs/pack/edit")
	b.Wait(`document.querySelector("textarea")?.value.includes("echo one")`)
	b.Says("No changes")
	text := browsertest.JS[string](b, `document.querySelector("textarea").value`)
	b.Fill("Definition", strings.Replace(text, "echo one", "echo two", 1))
	matches(b, ".changes", "echo two")
	inspect(b, "items-editor")
	b.Press("Save")
	matches(b, ".job-head", "echo two.*"+keys)
	inspect(b, "items-keys")
	b.Press("Versions")
	b.Press("Restore version 1")
	b.Press("Restore")
	matches(b, ".job-head", "echo one.*"+keys)
}
