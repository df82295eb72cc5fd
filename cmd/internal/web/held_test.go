//go:build linux

package web_test

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// restoreHeld gives m the snapshot of another cluster, in which bookings of charge and remind were due and waited.
// charge has two versions, and appends the customer of each run to the file ran.
func restoreHeld(m *member, ran string, charges, reminders int) {
	m.t.Helper()
	former := start(m.t)
	for _, owner := range []string{"Shop team", "Finance team"} {
		former.ask("POST", "v1/jobs:apply", fmt.Sprintf(`
- {name: charge, owner: %s, params: {customer: {}}, command: "echo $customer >> %s"}
- {name: remind, schedule: "@manually", command: "true"}`, owner, ran))
	}
	former.ask("POST", "v1/schedule/pause", "")
	book := func(job, key, values string) {
		query := url.Values{"key": {key}, "at": {time.Now().UTC().Format(time.RFC3339Nano)}}
		former.ask("POST", "v1/jobs/"+job+"/bookings?"+query.Encode(), values)
	}
	for i := 1; i <= charges; i++ {
		book("charge", fmt.Sprintf("inv-%02d", i), fmt.Sprintf(`{"customer": "%02d"}`, i))
	}
	for i := range reminders {
		book("remind", fmt.Sprint("mail-", i), "")
	}
	file := filepath.Join(m.t.TempDir(), "snapshot")
	for _, args := range [][]string{
		{"snapshot", "save", file, "--addr", former.url},
		{"snapshot", "restore", file, "--force", "--addr", m.url},
	} {
		if said, err := exec.Command(build(m.t), args...).CombinedOutput(); err != nil {
			m.t.Fatalf("%v: %v\n%s", args, err, said)
		}
	}
	m.ask("POST", "v1/schedule/resume", "")
}

func TestAPersonDecidesAboutHeldBookings_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	ran := filepath.Join(t.TempDir(), "ran")
	charged := func(m *member, want string) {
		m.t.Helper()
		m.until("these are charged once: "+want, func() bool {
			text, _ := os.ReadFile(ran)
			return strings.Join(slices.Sorted(strings.FieldsSeq(string(text))), " ") == want
		})
	}
	const noneListed = `document.querySelector(".held-bookings").hidden && !document.querySelector(".attention-notices")`
	playStories(t, []story{{"they are shown everywhere", func(m *member, b *browsertest.Tab) {
		restoreHeld(m, ran, 11, 1001) // more than a page, and more than a batch
		visit(b, "jobs?status=attention")
		matches(b, `.jobs-rows li:has(.name > a[href="#/jobs/charge"])`, "held bookings.*11 may have run.*Review bookings")
		inspect(b, "held-list")
		visit(b, "")
		b.Says("2 jobs have held bookings")
		matches(b, `.attention [data-key^="held charge"]`, "11 may have run.*Mark the bookings that already ran as done")
		inspect(b, "held-now")
		b.Press("Review bookings: charge")
		b.Says("It has held bookings.")
		matches(b, ".held-bookings", "inv-01.*customer=01.*inv-10.*Page 1 · 11 held")
		inspect(b, "held-job")
	}}, {"one is discarded on the last page", func(_ *member, b *browsertest.Tab) {
		visit(b, "jobs/charge")
		b.Press("Later")
		matches(b, ".held-bookings", "Page 2")
		b.Press("Earlier")
		matches(b, ".held-bookings", "inv-01.*Page 1")
		b.Press("Later")
		b.Press("Discard the booking inv-11")
		b.Says("The booking will not run")
		b.Press("Discard")
		matches(b, ".held-bookings", "^(?!.*(inv-11|Page)).*inv-01.*inv-10")
		matches(b, ".job-head", "10 may have run")
	}}, {"one is found and released", func(m *member, b *browsertest.Tab) {
		b.Press("Find a job, a booking, a page and more")
		b.Keys("inv-07")
		matches(b, "dialog [role=option]", "inv-07.*held")
		inspect(b, "held-find")
		b.Keys("\r")
		matches(b, ".bookings", "inv-07.*held")
		inspect(b, "held-found")
		browsertest.JS[bool](b, `(document.querySelector(".bookings .decisions button").click(), true)`)
		b.Says("it will run a second time")
		b.Press("Release")
		charged(m, "07")
		matches(b, ".held-bookings", "^(?!.*inv-07).*inv-01")
	}}, {"a held key is not booked again", func(_ *member, b *browsertest.Tab) {
		visit(b, "jobs/remind")
		b.Press("Run now")
		b.Press("For another date, or later")
		b.Fill("Key (prevents duplicates)", "mail-3")
		b.Press("Run")
		b.Says("Nothing was booked: the booking mail-3 is held by a restore.")
	}}, {"all are released", func(m *member, b *browsertest.Tab) {
		visit(b, "jobs/charge")
		b.Press("Release all…")
		b.Says("Release all 9 held bookings of charge? Any booking that already ran before the restore will run a second time")
		inspect(b, "held-confirm")
		b.Press("Release all")
		b.Says("charge: 9 bookings released.")
		b.Wait(noneListed)
		charged(m, "01 02 03 04 05 06 07 08 09 10")
	}}, {"all are discarded, batch by batch", func(m *member, b *browsertest.Tab) {
		visit(b, "jobs/remind")
		b.Press("Discard all…")
		b.Press("Discard all")
		matches(b, ".messages", `remind: 1\D001 bookings discarded\.`)
		b.Wait(noneListed)
		runs := string(m.ask("GET", "v1/jobs/remind/executions", ""))
		if strings.Count(runs, `"state":`) != strings.Count(runs, `"state":"skipped"`) {
			b.T.Errorf("remind has run: %s", runs)
		}
	}}, {"the audit log has the decisions", func(_ *member, b *browsertest.Tab) {
		b.Says("discarded bookings of charge (inv-11)")
		b.Says("released bookings of charge (held bookings: 9)")
		browsertest.JS[bool](b, `(document.querySelector(".audit").scrollIntoView(), true)`)
		inspect(b, "held-audit")
	}}, {"versions are compared and restored across their jump", func(m *member, b *browsertest.Tab) {
		m.ask("POST", "v1/jobs:apply", `[{name: charge, owner: Billing team, params: {customer: {}}, command: "true"}]`)
		visit(b, "jobs/charge?tab=versions")
		b.Press("Version 1000001")
		matches(b, ".compared", "Finance.*Billing")
		b.Check("it is compared with the one before", `document.querySelector(".compared select").value === "2"`)
		inspect(b, "held-versions")
		b.Press("Restore version 1")
		b.Press("Restore")
		b.Says("Version 1000002")
		matches(b, ".job-head", "Shop team")
	}}})
}
