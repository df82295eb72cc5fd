//go:build linux

package web_test

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// putRelease writes a job that needs an approval, and whose command ends with a word.
func putRelease(m *member, word string) {
	m.t.Helper()
	m.ask("POST", "v1/jobs:apply", fmt.Sprintf(`
- name: release
  scope: shop
  description: Installs a release of the web shop.
  params: {version: {}}
  each: {region: [eu, us, asia]}
  approval: {role: write, second_person: true, within: 8h}
  command: |
    echo "installing $version in $region"
    echo %s
`, word))
}

// askForRelease starts that job, and returns the page that its notification links to.
func askForRelease(m *member, version string) string {
	m.t.Helper()
	m.ask("POST", "v1/jobs/release/run", fmt.Sprintf(`{"version":%q}`, version))
	return "executions/" + executionsOf(m, "release", "")[0].ID
}

const approvalIsOff = `document.querySelector(".question footer .primary").ariaDisabled === "true"`

func TestARunIsApproved_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	o := newOffice(t)
	putRelease(o.member, "first")
	wanted, unwanted := askForRelease(o.member, "1.4.2"), askForRelease(o.member, "<b>0.9</b>")

	runner := o.issue("shop", "run")
	o.as(t, "the role is too low", runner, wanted, func(t *testing.T, b *browsertest.Tab) {
		matches(b, ".question [role=note]", "role write")
		b.Check("it cannot be approved", approvalIsOff)
		inspect(b, "approval-role")
	})
	o.as(t, "who started it can only reject", rootToken, "", func(t *testing.T, b *browsertest.Tab) {
		matches(b, ".verdict .amber", "2 things need attention")
		inspect(b, "approval-now")
		b.Press("Review: release")
		matches(b, ".question [role=note]", "second person")
		b.Check("it cannot be approved", approvalIsOff)
		goTo(b, unwanted)
		matches(b, ".question", "version=<b>0.9")
		b.Press("Reject")
		b.Fill("Note", "too old")
		b.Press("Reject")
		matches(b, ".about", "Rejected byroot.*too old")
		inspect(b, "approval-rejected")
		b.Press("Mark as done")
		b.Says("you bypassed the approval")
	})
	o.as(t, "a change is noticed", o.issue("shop", "write"), wanted, func(t *testing.T, b *browsertest.Tab) {
		matches(b, ".question", "echo first.*version=1.4.2.*3 itemseu, us, asia.*Startedby root.*Approve by")
		inspect(b, "approval-asked")
		b.Press("Approve")
		putRelease(o.member, "second")
		matches(b, ".renewed ins", "echo second")
		b.Expect("409")
		b.Press("Approve")
		b.Wait(`document.querySelector("dialog .mistakes")`)
		inspect(b, "approval-stale")
		b.Press("Go back")
		b.Check("it cannot be approved unread", approvalIsOff)
		inspect(b, "approval-changed")
		b.Press("I have read the change")
		b.Press("Approve")
		b.Fill("Note", "tested on staging")
		b.Press("Approve")
		matches(b, ".about", "Approved byshop.write.*tested on staging")
		b.Says("installing 1.4.2 in")
		inspect(b, "approval-approved")
	})
	o.ask("POST", "v1/jobs:apply",
		`[{name: pay, schedule: "@manually", scope: shop, approval: true, command: "pay --to ACME-4711"}]`)
	o.ask("POST", "v1/jobs/pay/run", "")
	payment := "executions/" + executionsOf(o.member, "pay", "")[0].ID
	o.as(t, "an approver sees the arguments", runner, payment, func(t *testing.T, b *browsertest.Tab) {
		matches(b, ".question", "pay --to ACME-4711")
		inspect(b, "approval-arguments")
	})
	o.as(t, "the audit log", rootToken, "cluster", func(t *testing.T, b *browsertest.Tab) {
		matches(b, ".audit", "write approved an execution of release.*tested on staging.*root rejected an execution of release")
		b.PictureOf(".audit", *pictures, "approval-audit")
	})
}

func TestAnApproverSeesEachAmountAndAnEqualRun_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	playStories(t, []story{{"a refund is asked for twice", func(m *member, b *browsertest.Tab) {
		m.ask("POST", "v1/jobs:apply", `
- {name: claims, params: {week: {}}, each: {customer: [acme, globex]}, command: 'echo amount=1$ORRERY_INDEX >> $ORRERY_RESULTS'}
- {name: refund, needs: [{job: claims}], each: {customer: {from: claims}}, params: {week: {}, amount: {}}, approval: true, command: "true"}`)
		for n := 1; n <= 2; n++ {
			m.ask("POST", "v1/jobs/claims/run", `{"week": "7"}`)
			m.until("the refund waits", func() bool { return len(executionsOf(m, "refund", "")) == n })
		}
		visit(b, "executions/"+executionsOf(m, "refund", "")[0].ID)
		matches(b, ".question", "the same date and items.*acme.*amount=10.*globex.*amount=11")
		inspect(b, "approval-amounts")
	}}})
}

func TestAPhoneApprovesThroughTheLogin_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := company(t)
	putRelease(m, "done")
	b := browsertest.Open(t, browsertest.Start(t), m.page(askForRelease(m, "1.4.2")), "http://")
	b.Expect("401")
	b.Expect("favicon.ico")
	b.Look(390, 844, false)
	logIn(b, "test-user@localhost")
	matches(b, ".question", "version=1.4.2")
	b.Picture(*pictures, "approval-phone")
	b.Press("Approve")
	b.Says("The audit log records your name")
	b.Press("Approve")
	wantItems(m, "release", "asia:succeeded eu:succeeded us:succeeded")
}
