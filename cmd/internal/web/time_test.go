//go:build linux

package web_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestWindowsDatesAndZones_long imports holidays, and checks that the views of time tell the truth.
func TestWindowsDatesAndZones_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	playStories(t, []story{
		{"the form of a pause refuses mistakes", refusesABadPause},
		{"the pause of one job is its own matter", keepsAJobsPauseToItself},
		{"holidays are imported and seen in a month", importsHolidays},
		{"jobs that wait are matched by date", matchesAChainByDate},
		{"a page has one zone", showsOneZone},
		{"all are selected while a filter loads", selectsWhileFiltering},
		{"another pause holds what a resume would run", resumesOneOfTwo},
	})
}

// thumb presses controls on a phone, and counts that.
type thumb struct {
	*browsertest.Tab
	taps int
}

// tap presses the control or the label with a text, which must be within reach: on the screen, and not covered.
func (b *thumb) tap(text string) {
	b.T.Helper()
	control := fmt.Sprintf(`[...(document.querySelector("dialog[open]") ?? document).querySelectorAll("a, button, label")].find((c) => c.textContent.trim() === %q && c.checkVisibility())`, text)
	b.Wait(control)
	b.Check(text+" is within reach", `((c, r = c.getBoundingClientRect()) => r.height >= 34 && c.contains(document.elementFromPoint(r.x + r.width / 2, r.y + r.height / 2)))(`+control+`)`)
	browsertest.JS[bool](b.Tab, `(`+control+`.click(), true)`)
	b.taps++
}

// choose picks an option of the select with a label.
func choose(b *browsertest.Tab, label, option string) {
	b.T.Helper()
	field := fmt.Sprintf(`[...document.querySelectorAll("select")].find((s) => (s.ariaLabel ?? s.labels[0]?.firstChild.textContent) === %q)`, label)
	b.Wait(field)
	browsertest.JS[bool](b, fmt.Sprintf(`((s) => {
		s.value = [...s.options].find((o) => o.text.startsWith(%q)).value;
		return ["input", "change"].every((kind) => s.dispatchEvent(new Event(kind, { bubbles: true })));
	})(%s)`, option, field))
}

// namedOf returns the definitions of a kind.
func namedOf(m *member, kind string) (all []api.NamedView) {
	m.t.Helper()
	if err := json.Unmarshal(m.ask("GET", "v1/"+kind+"s", ""), &all); err != nil {
		m.t.Fatal(err)
	}
	return all
}

// TestAWindowIsPlannedFromAPhone_long takes six taps from the first page for a team's developer. An admin needs two
// more, to choose the team.
func TestAWindowIsPlannedFromAPhone_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	longtest.Avoid(t, "0 22 * * *", 3*time.Minute) // the form would offer the next evening
	agent := start(t, "--api-token", auth.TokenLine("root", "admin", "of root"))
	agent.token = "of root"
	agent.ask("POST", "v1/jobs:apply", `[{"scope":"shop","run_as":["any"]},{"scope":"finance","run_as":["any"]},
		{"name":"shop-stock","scope":"shop","schedule":"30 * * * *","command":"true"},{"name":"ledger","scope":"finance","schedule":"30 * * * *","command":"true"}]`)
	var developer struct{ Token string }
	err := json.Unmarshal(agent.ask("POST", "v1/tokens", `{"name":"dev","scope":"shop","role":"write"}`), &developer)
	if err != nil {
		t.Fatal(err)
	}
	for who, user := range map[string]struct {
		token string
		taps  int
	}{"developer": {developer.Token, 6}, "admin": {agent.token, 8}} {
		t.Run(who, func(t *testing.T) {
			m := *agent
			m.t = t
			b := browsertest.Open(t, browsertest.Start(t), m.page(""), m.url)
			b.Expect("401")
			browsertest.JS[bool](b, `(localStorage.setItem("orrery.zone", "UTC"), true)`)
			b.Fill("Token", user.token)
			b.Press("Log in")
			b.Wait(drawn)
			if taps := plansAWindow(&m, b, who); taps != user.taps {
				t.Errorf("it took %d taps, want %d", taps, user.taps)
			}
		})
	}
}

// plansAWindow pauses the shop tonight for four hours, and returns the number of taps.
func plansAWindow(m *member, b *browsertest.Tab, who string) (taps int) {
	phone := thumb{Tab: b}
	begin := func() {
		phone.tap("Plan a pause")
		b.Wait(`document.querySelector(".pause-form")`)
		if browsertest.JS[bool](b, `document.querySelector(".pause-form select").value === ""`) {
			choose(b, "Applies to", "Jobs of shop")
			phone.taps += 2 // to open the list, and to choose
		}
		phone.tap("Later") // at 22:00
	}
	b.Look(390, 844, false)
	phone.tap("Calendar")
	begin()
	phone.tap("4 h")
	phone.tap("Run once")
	b.Says("Holds back 4 due times of 1 job; 1 will run afterwards.")
	b.Check(
		"there is no warning, and nothing to scroll",
		`((d) => !d.querySelector(".mistakes") && d.scrollHeight <= d.clientHeight)(document.querySelector("dialog"))`,
	)
	inspect(b, "pause-form-"+who)
	b.Look(390, 844, false)
	phone.tap("Save the pause")
	b.Says("is saved.")
	taps = phone.taps

	all := namedOf(m, api.KindPause)
	if len(all) != 1 {
		m.t.Fatalf("the pauses are %+v", all)
	}
	p, w := all[0].Definition, all[0].Window
	if p.Scope != "shop" || p.Missed != "once" ||
		w.From.Format("15:04") != "22:00" || w.Until.Sub(w.From) != 4*time.Hour {
		m.t.Errorf("the pause is %+v, in %+v", p, w)
	}
	b.Wait(`document.querySelectorAll(".heat .paused").length === 4`)
	inspect(b, "pause-planned-"+who)

	b.Expect("412") // a second one for the same time has the same name at first
	begin()
	phone.tap("Save the pause")
	b.Says("-2200-2” is saved.")
	b.Press("Undo")
	b.Says("is deleted.")
	if left := namedOf(m, api.KindPause); len(left) != 1 || left[0].Definition.Missed != "once" {
		m.t.Errorf("a second pause for the same time left %+v", left)
	}
	m.ask("DELETE", "v1/pauses/"+all[0].Name, "")
	return taps
}

func refusesABadPause(m *member, b *browsertest.Tab) {
	says := func(text string) {
		m.t.Helper()
		b.Wait(fmt.Sprintf(`document.querySelector("dialog .mistakes")?.innerText.includes(%q)`, text))
	}
	goTo(b, "calendar")
	b.Press("New pause")
	form := thumb{Tab: b}
	choose(b, "Applies to", "Members")
	b.Fill("With the tags", "db")
	says("“db” is not a tag")
	b.Fill("With the tags", "role=db")
	says("no enabled job or member matches: members with role=db")
	choose(b, "Applies to", "Jobs")
	form.tap("Later")
	form.tap("Until…")
	pick(b, "At, in UTC", "2020-01-01T00:00")
	pick(b, "Until, in UTC", "2020-01-02T00:00")
	says("already passed")
	pick(b, "At, in UTC", "2100-01-02T00:00")
	pick(b, "Until, in UTC", "2100-01-01T00:00")
	b.Press("Save the pause")
	says("The end must be after the beginning.")
	form.tap("Weekly")
	form.tap("No end")
	says("A pause that repeats needs an end.")
	form.tap("4 h")
	b.Says("and then weekly")
	b.Press("Save the pause")
	b.Says("for 4 hours at 00:00 on Saturday, UTC")
	if all := namedOf(m, api.KindPause); len(all) != 1 {
		m.t.Errorf("saved %+v", all)
	}
	m.ask("DELETE", "v1/pauses/all-weekly-0000", "")
}

func keepsAJobsPauseToItself(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", `[{"name":"statements","schedule":"@every 1s","pause_after":1,"command":"false"},
		{"name":"mail","schedule":"0 0 7 1-5 3 * 2100","command":"true"},{"name":"clean","schedule":"@daily","command":"true"},
		{"pause":"works","jobs":["none-*"]}]`)
	m.ask("POST", "v1/jobs/mail/skip", "")
	m.ask("POST", "v1/jobs/clean/pause?until=3d", "")
	m.until("statements is paused", func() bool { return len(namedOf(m, api.KindPause)) == 4 })
	goTo(b, "calendar")
	b.Says("Paused after too many failures, until an execution succeeds: statements")
	b.Says("Skips Mon 1 Mar 2100 07:00: mail")
	b.Says("Paused without an end: none-*")
	b.Check("the list has no text of the validator", `!/missing|unknown user/.test(document.body.innerText)`)
	b.Wait(`document.querySelector(".banners").innerText.trim() === "Paused without an end: none-* (works). Resume"`)
	m.ask("POST", "v1/pauses/works/end", "")
	b.Wait(`!document.querySelector(".banners p") && /works\s+Ended/.test(document.body.innerText)`)
	m.ask("DELETE", "v1/pauses/works", "")
	b.Wait(`!document.querySelector(".heat .paused, .off-times li")`)
	inspect(b, "pauses-of-jobs")
	goTo(b, "calendar?job=clean")
	b.Wait(`document.querySelector(".heat .paused") && document.querySelectorAll(".off-times li").length === 1`)

	goTo(b, "jobs/statements")
	b.Wait(`document.querySelector(".outlook")?.innerText.includes("Paused after too many failures")`)
	goTo(b, "jobs/mail")
	b.Press("Skip next")
	b.Says("Skips all due times from Mon 1 Mar 2100 07:00 to Tue 2 Mar 2100 07:00 (skip-mail)")
	inspect(b, "job-skipped")
	b.Press("Do not skip: delete skip-mail")
	b.Wait(`!document.querySelector(".dues .turned, .outlook .banner")`)
	for _, path := range []string{"jobs/statements", "jobs/clean"} {
		m.ask("DELETE", "v1/"+path, "")
	}
	for _, pause := range namedOf(m, api.KindPause) {
		m.ask("DELETE", "v1/pauses/"+pause.Name, "")
	}
}

// upload chooses a file with a content in the open dialog.
func upload(b *browsertest.Tab, name, content string) {
	b.T.Helper()
	bytes, _ := json.Marshal([]byte(content))
	b.Wait(`document.querySelector("dialog[open] [type=file]")`)
	browsertest.JS[bool](b, fmt.Sprintf(`((field, files) => {
		files.items.add(new File([Uint8Array.from(atob(%s), (c) => c.charCodeAt(0))], %q));
		field.files = files.files;
		return field.dispatchEvent(new Event("input", { bubbles: true }));
	})(document.querySelector("dialog[open] [type=file]"), new DataTransfer())`, bytes, name))
}

func importsHolidays(m *member, b *browsertest.Tab) {
	has := func(want ...string) {
		m.t.Helper()
		if all := namedOf(m, api.KindCalendar); len(all) != 1 || !slices.Equal(all[0].Definition.Dates, want) {
			m.t.Errorf("the calendars are %+v, want one with %q", all, want)
		}
	}
	goTo(b, "calendar?from=2100-05-05")
	b.Press("Import holidays")
	b.Expect("400")
	upload(b, "letter.txt", "Dear all")
	b.Wait(`document.querySelector("dialog .mistakes")?.innerText.includes("letter.txt")`)
	google, err := os.ReadFile(filepath.Join("..", "api", "definition", "holidays", "testdata", "google.ics"))
	if err != nil {
		m.t.Fatal(err)
	}
	upload(b, "google.ics", string(google))
	b.Says("left out, or may not be a day off")
	sheet, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().
		String("2100-05-06;Ascension\r\n2100-05-07;Fête (half day)\r\n2100-05-17;Pentecôte\r\n")
	upload(b, "feasts.csv", sheet)
	b.Fill("Calendar", "feasts")
	b.Says("Creates feasts with 2 entries.")
	b.Press("Import")
	b.Says("feasts is saved.")
	has("2100-05-06 Ascension", "2100-05-17 Pentecôte")

	m.ask("POST", "v1/jobs:apply", `[{"name":"invoices","schedule":"0 0 8 * 5 MON-FRI 2100","days":{"except":["feasts"]},"command":"true"},
		{"pause":"move","from":"2100-05-21T22:00:00Z","until":"2100-05-24T00:00:00Z"}]`)
	b.Press("Import holidays")
	upload(b, "more.csv", "2100-05-03,Founding day\n2100-05-06,Himmelfahrt\n")
	b.Fill("Calendar", "feasts")
	b.Says("Adds 1 entry to feasts.")
	b.Says("Moves due times of 1 job.")
	inspect(b, "import")
	(&thumb{Tab: b}).tap("Replace its dates")
	b.Says("Adds 2 entries to feasts, and removes 2.")
	b.Press("Import")
	b.Wait(`!document.querySelector("dialog")`)
	has("2100-05-03 Founding day", "2100-05-06 Himmelfahrt")
	b.Press("Undo")
	b.Says("feasts is restored.")
	has("2100-05-06 Ascension", "2100-05-17 Pentecôte")

	goTo(b, "calendar?from=2100-05-05&job=invoices")
	b.Press("Month")
	b.Says("May 2100")
	days := func(selector string) string {
		return fmt.Sprintf(`[...document.querySelectorAll(".month-days %s > b")].map((day) => day.textContent).join()`,
			selector)
	}
	b.Wait(days(".holiday") + ` === "6,17" && ` + days(".paused") + ` === "21,22,23"`)
	b.Check(
		"the job is due on working days",
		days(".date:has(.starts)")+` === "3,4,5,7,10,11,12,13,14,18,19,20,21,24,25,26,27,28,31"`,
	)
	b.Check("the 1st is a Saturday", `document.querySelector(".month-days .date").offsetLeft === document.querySelectorAll(".month-days .weekday")[5].offsetLeft`)
	inspect(b, "month")
	b.Press("Fri 7 May 2100: 1 start")
	b.Wait(`/Fri 7 May 2100.*08:00.*invoices/s.test(document.querySelector(".detail").innerText)`)
	b.Press("Later days")
	b.Says("June 2100")
	b.Wait(`document.querySelectorAll(".month-days .date").length === 30`)
	m.ask("PUT", "v1/calendars/past", `{"dates":["2024-02-29 Leap day"]}`)
	goTo(b, "calendar?view=month&from=2024-02-10&frequent=1")
	b.Wait(days(".past.holiday") + ` === "29" && !document.querySelector(".month-days a, .month-days .starts")`)
	m.ask("DELETE", "v1/pauses/move", "")
}

func matchesAChainByDate(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", `[{"name":"rates","schedule":"0 0 1 * * * 2024,2100","command":"true"},
		{"name":"bank-file","schedule":"0 0 5 * * * 2024,2100","wait_for":[{"job":"rates"}],"command":"true"}]`)
	m.ask("POST", "v1/backfills", `{"jobs":["rates","bank-file"],"from":"2024-02-28","to":"2024-03-01"}`)
	goTo(b, "jobs/bank-file")
	const grid = `[...document.querySelectorAll(".run-grid tr")].map((row) => [...row.cells].map((cell) => cell.innerText.replace(/\s+/g, " ")).join()).join("; ")`
	b.Wait(grid + ` === "Job,2024 28 Feb Wed,29 Thu,1 Mar Fri; rates,✓,✓,✓; bank-file,✓,✓,✓"`)
	b.Says("No job failed for the last 3 dates.")
	browsertest.JS[bool](b, `(document.querySelector(".run-grid").scrollIntoView({ block: "center" }), true)`)
	inspect(b, "grid-by-date")
}

func showsOneZone(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", `[{"name":"tokyo","schedule":"0 0 8 2 3 * 2100","timezone":"Asia/Tokyo","command":"true"},
		{"pause":"night","jobs":["tok*"],"timezone":"America/New_York","from":"2100-03-01T22:00:00Z","until":"2100-03-02T01:00:00Z"}]`)
	shows := func(zone string, texts ...string) {
		m.t.Helper()
		b.Wait(fmt.Sprintf(`document.querySelector(".zone-line b")?.textContent === %q`, zone))
		for _, text := range texts {
			b.Says(text)
		}
	}
	goTo(b, "jobs/tokyo")
	shows(
		"UTC",
		"Mon 1 Mar 2100 23:00 Tue 08:00",
		"paused until Tue 2 Mar 2100 01:00 (night)",
		"from Mon 1 Mar 2100 22:00 until Tue 2 Mar 2100 01:00",
	)
	inspect(b, "zones")
	goTo(b, "calendar")
	shows("UTC", "Will be paused from Mon 1 Mar 2100 22:00 until Tue 2 Mar 2100 01:00: tok*")
	goTo(b, "jobs/tokyo")
	choose(b, "Time zone for display", "The job’s")
	shows(
		"Asia/Tokyo",
		"Tue 2 Mar 2100 08:00",
		"paused until 10:00 (night)",
		"from Tue 2 Mar 2100 07:00 until Tue 2 Mar 2100 10:00",
	)
	goTo(b, "jobs")
	b.Wait(`document.querySelector(".zone-line b").textContent !== "Asia/Tokyo"`)
	m.ask("DELETE", "v1/pauses/night", "")
}

func selectsWhileFiltering(m *member, b *browsertest.Tab) {
	var jobs []string
	for n := range 12 {
		jobs = append(jobs, fmt.Sprintf(`{"name":"bulk-%02d","schedule":"@manually","command":"true"}`, n))
	}
	m.ask("POST", "v1/jobs:apply", "["+strings.Join(jobs, ",")+"]")
	slow := newLine(m.t, m)
	b = browsertest.Open(m.t, b.Ctx, slow.url+"ui/#/jobs?search=bulk", slow.url)
	b.Says("12 jobs match")
	slow.only()
	b.Fill("Search jobs", "bulk-1")
	b.Says("Searching…")
	b.Press("Select all jobs shown")
	b.Check("nothing can be done to the former rows", `document.querySelector(".marked").hidden`)
	slow.open()
	b.Says("2 jobs match")
	b.Wait(`document.querySelector(".marked b")?.innerText === "2 selected" && document.querySelectorAll(".jobs-rows :checked").length === 2`)
}

func resumesOneOfTwo(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", `[{"pause":"one","jobs":["beat"],"missed":"all"},{"pause":"two","jobs":["beat"]},{"name":"beat","schedule":"@every 1s","command":"true"}]`)
	m.until("a due time is held", func() bool {
		return strings.Contains(string(m.ask("GET", "v1/pauses/one/held", "")), "still_held")
	})
	b.Press("Resume one")
	b.Says("held by two")
	b.Says("Another pause still holds")
	b.Says("As configured: 0 executions")
}
