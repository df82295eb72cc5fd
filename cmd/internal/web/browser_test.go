//go:build linux

package web_test

import (
	"bytes"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// open opens a page and waits until it has drawn itself.
func open(t *testing.T, m *member, path string) *browsertest.Tab {
	t.Helper()
	b := browsertest.Open(t, browsertest.Start(t), m.page(path), m.url)
	b.Wait(drawn)
	return b
}

// TestFromAMistakeToAJobThatWorks_long follows the usual path: a job is written with a mistake, run, seen to
// fail, fixed, and due at the right time.
func TestFromAMistakeToAJobThatWorks_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	b := open(t, start(t), "jobs")
	b.Press("Open it in the editor")
	b.Says("Creates hello") // the example is valid
	const job = "name: report\nschedule: %s\ntimezone: Europe/Berlin\nexecutor: shell\ncommand: |\n  echo begun; sleep 1; echo counted; %s\n"
	b.Fill("Definition", fmt.Sprintf(job, "0 61 2 28 3 * 2100", "exit 3"))
	b.Says("61")
	b.Expect("400") // which the browser logs
	b.Says("line 2")
	b.Fill("Definition", fmt.Sprintf(job, "0 30 2 28 3 * 2100", "exit 3"))
	b.Says("at 02:30 on the 28th of March")
	b.Press("Save")
	b.Press("Run it now")
	b.Press("Run")
	b.Wait(`location.hash.startsWith("#/jobs/report")`)
	b.Says("2100") // the night of the DST change
	b.Wait(`document.querySelector("main").innerText.match(/03:00|does not exist|clock/)`)
	b.Press("report 1")
	b.Says("begun")
	b.Says("counted") // it arrives live
	b.Says("exit code 3")
	b.Press("report")
	b.Press("Edit")
	b.Wait(`document.querySelector("textarea")`)
	b.Fill("Definition", fmt.Sprintf(job, "30 2 28 3 *", "echo all is there"))
	b.Says("Changes 2 fields of report")
	b.Check("the change has the key that was written", `/^command$/m.test(document.querySelector(".effect").innerText)`)
	b.Press("Save")
	b.Press("Run now")
	b.Press("Run")
	b.Press("report 2")
	b.Says("all is there")
	b.Says("succeeded")
}

// TestTwoPeopleEditOneJob_long: no edit is lost or overwritten unseen.
func TestTwoPeopleEditOneJob_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := start(t)
	m.ask("POST", "v1/jobs", `{"name":"shared","schedule":"@daily","executor":"shell","command":"true","owner":"anna"}`)
	browser := browsertest.Start(t)
	one := browsertest.Open(t, browser, m.page("jobs/shared/edit"), m.url)
	one.Expect("412") // which the browser logs
	one.Wait(drawn + ` && document.querySelector("textarea")`)
	one.Fill("Definition", "name: shared\nschedule: \"@hourly\"\nexecutor: shell\ncommand: \"true\"\nowner: anna\n")
	m.ask("POST", "v1/jobs", `{"name":"shared","schedule":"@daily","executor":"shell","command":"true","owner":"ben"}`)
	one.Says("has changed since you opened it")
	one.Press("Save")
	one.Says("ben")
	one.Press("Overwrite with mine")
	one.Wait(`location.hash === "#/jobs/shared"`)
	job := string(m.ask("GET", "v1/jobs/shared", ""))
	if !strings.Contains(job, `"schedule":"@hourly"`) || !strings.Contains(job, `"owner":"anna"`) {
		t.Errorf("what was kept is not there: %s", job)
	}
}

// TestReadersCannotChangeAnything_long: they see everything, and why the buttons are disabled.
func TestReadersCannotChangeAnything_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	program := build(t)
	token := func(name, scope string) (secret, line string) {
		create := exec.Command(program, "token", "create", name, "--role", scope, "--offline")
		var said bytes.Buffer
		create.Stderr = &said
		out, err := create.Output()
		if err != nil {
			t.Fatalf("%v: %s", err, &said)
		}
		return strings.TrimSpace(string(out)), regexp.MustCompile(name + `:\S+`).FindString(said.String())
	}
	reads, reader := token("rita", "read")
	writes, writer := token("will", "write")
	m := start(t, "--api-token", reader, "--api-token", writer)
	m.token = writes
	m.ask("POST", "v1/jobs", `{"name":"one","schedule":"@daily","executor":"shell","command":"true"}`)

	b := browsertest.Open(t, browsertest.Start(t), m.page("jobs/one"), m.url)
	b.Expect("401")
	b.Fill("Token", "wrong")
	b.Press("Log in")
	b.Says("does not know the token")
	b.Fill("Token", reads)
	b.Press("Log in")
	b.Wait(drawn + ` && location.hash === "#/jobs/one"`)
	b.Says("rita")
	for _, name := range []string{"Run now", "Skip next"} {
		b.Wait(fmt.Sprintf(`[...document.querySelectorAll("main button")].some((b) => b.textContent === %q && b.getAttribute("aria-disabled") === "true" && b.title.includes("role"))`, name))
	}
	b.Check(
		"the token is nowhere in the page",
		fmt.Sprintf(`!document.documentElement.outerHTML.includes(%q) && !document.cookie && !JSON.stringify(localStorage).includes(%q)`, reads, reads),
	)

	// Once the session has ended, Back does not show what was known before.
	b.Press("Now")
	b.Says("All is well.")
	b.Press("Cluster")
	b.Says("Only admins")
	browsertest.JS[bool](b, `fetch("../v1/session", { method: "DELETE" }).then((r) => r.ok)`)
	browsertest.JS[bool](b, `(location.hash = "#/jobs", true)`)
	b.Wait(`document.querySelector(".login")`)
	browsertest.JS[bool](
		b, `new Promise((done) => { addEventListener("hashchange", () => done(true)); history.go(-2); })`,
	)
	b.Check("only the login is shown", `location.hash === "#/" && document.querySelector(".login") !== null && !document.querySelector(".verdict, .figure")`)
	b.Fill("Token", reads)
	b.Press("Log in")
	b.Says("All is well.")
}

// TestMarkupStaysText_long: a job's name, output and errors cannot inject markup.
func TestMarkupStaysText_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := start(t)
	const evil = `<img src=x onerror=window.taken=1><script>window.taken=1</script>&amp;`
	quoted := strings.ReplaceAll(strings.ReplaceAll(evil, `\`, `\\`), `"`, `\"`)
	m.ask("POST", "v1/jobs", fmt.Sprintf(`{"name":"evil","displayname":%[1]q,"owner":%[1]q,"description":%[1]q,"metadata":{"note":%[1]q},"labels":{"l":%[1]q},"schedule":"@daily","executor":"shell","command":%[2]q}`,
		quoted, "printf '%s\\n' \""+evil+"\"; printf '%s\\n' \""+evil+"\" >&2; exit 1"))
	m.run("evil", 1)
	browser := browsertest.Start(t)
	for _, path := range []string{
		"", "jobs", "jobs/evil", "jobs/evil?tab=definition", "jobs/evil/edit",
		"executions", "jobs/evil/executions/1", "cluster",
	} {
		t.Run(path, func(t *testing.T) {
			b := browsertest.Open(t, browser, m.page(path), m.url)
			b.Wait(drawn)
			if path != "executions" && path != "cluster" {
				b.Wait(`(document.body.innerText + [...document.querySelectorAll("textarea")].map((t) => t.value).join()).includes("<img")`)
			}
			b.Check(
				"it holds text alone", `!window.taken && !document.querySelector("main img, main script, [onerror]")`,
			)
		})
	}
}

// TestThePageSurvivesAFailover_long: it says that no job starts, then names the new leader, and keeps working.
func TestThePageSurvivesAFailover_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	servers := startServers(t, 3)
	leader := leaderOf(servers)
	var shown *member
	for _, m := range servers {
		if m.name != leader.name {
			shown = m
		}
	}
	shown.ask("POST", "v1/jobs", `{"name":"beat","schedule":"@every 1s","executor":"shell","command":"true"}`)
	b := open(t, shown, "")
	b.Says(leader.name + " has been the leader since")
	if err := leader.process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	b.Wait(fmt.Sprintf(`/(\S+) has been the leader since/.exec(document.body.innerText)?.[1] !== %q && / has been the leader since/.test(document.body.innerText)`, leader.name))
	b.Says(leader.name + " does not answer")
	before := browsertest.JS[string](b, `document.querySelector(".figures").innerText`)
	b.Wait(fmt.Sprintf(`document.querySelector(".figures").innerText !== %q`, before)) // jobs run, and one sees it
	b.Expect("50")                                                                     // answers while nobody led

	// With one server of three, nothing counts down to a start.
	browsertest.JS[bool](b, `(location.hash = "#/jobs/beat", true)`)
	b.Wait(`document.querySelector(".dues") && /due (in|now)/i.test(document.querySelector(".state").innerText)`)
	for _, m := range servers {
		if m != shown && m != leader {
			if err := m.process.Signal(syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
		}
	}
	b.Says("There is no leader")
	b.Wait(`[...document.querySelectorAll(".dues time")].every((due) => due.textContent === "on hold") && !/due (in|now)/i.test(document.querySelector(".state").innerText)`)
}

// TestAThousandEventsASecondLeaveThePageCalm_alone: it gets one digest a second.
func TestAThousandEventsASecondLeaveThePageCalm_alone(t *testing.T) {
	longtest.Only(t)
	m := start(t)
	var jobs []string
	for i := range 200 {
		jobs = append(jobs, fmt.Sprintf(`{"name":"job-%d","schedule":"@every 1s","executor":"shell","command":"true"}`,
			i))
	}
	m.ask("POST", "v1/jobs:apply", "["+strings.Join(jobs, ",")+"]")
	b := open(t, m, "")
	b.Wait(`Number(document.querySelectorAll(".figure b")[2]?.textContent.replace(/\D/g, "")) > 300`)
	const busy = `(async () => {
		let longest = 0;
		const until = performance.now() + 3000;
		for (let last = performance.now(); last < until;) {
			await new Promise((done) => setTimeout(done));
			longest = Math.max(longest, performance.now() - last);
			last = performance.now();
		}
		return longest;
	})()`
	longest := browsertest.JS[float64](b, busy)
	t.Logf("the page was held up for %.0f ms at most", longest)
	n := browsertest.JS[int](
		b, `performance.getEntriesByType("resource").filter((r) => r.startTime > performance.now() - 3000).length`,
	)
	if n > 40 {
		t.Errorf("the page asked %d times in three seconds", n)
	}
}

// TestWhyNothingRan_long: a job's page explains a due time that has no execution.
func TestWhyNothingRan_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	b := open(t, start(t), "new")
	b.Fill("Definition", "name: report\nschedule: \"0 30 2 * * * 2020,2100\"\nexecutor: shell\ncommand: \"true\"\n")
	b.Press("Save")
	b.Press("Did it run?")
	b.Says("The job has not been due yet.")
	b.Fill("Due time in UTC", "2020-01-31 02:30")
	b.Keys("\r")
	b.Says("The job did not exist at")
}
