package orrerytest

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// waitingReport returns the run and the definition of a report that waits for an import which is only run by hand.
func (s session) waitingReport() (id, report string) {
	s.Helper()
	zone, _ := noonZone()
	s.apply(`{name: import, schedule: "@manually", timezone: ` + zone + `, command: "test -e DIR/mended"}`)
	due := time.Now().UTC().Format(time.RFC3339)
	report = `{name: report, schedule: "@after ` + due + ` <PT1H", timezone: ` +
		zone + `, wait_for: [{job: import}], command: "echo old >> DIR/report"}`
	s.apply(report)
	return s.latest("report", "queued"), report
}

func TestAWaitingRunIsAdvisedEditedAndReleased_long(t *testing.T) {
	s := newSession(t)
	id, report := s.waitingReport()
	s.do("execution get "+id+" -o json", `"wait": "wait_for"`)
	s.pipe("", "job run import --wait", exit.Failed)
	s.do("execution why "+id, `to repeat it: orrery job run import --date 20\d\d-`, "orrery execution release "+id)
	s.do("job run import --date 2024-01-01", "this execution is for 2024-01-01, but execution "+id+" of report is waiting for")

	s.apply(strings.Replace(report, "echo old", "echo new", 1), "1 waiting execution will run the new definition")
	s.do("execution release " + id + " --wait")
	s.untilFile("report", "new")
	s.do("execution why "+id, "A user has released it")
	s.pipe("", "execution release "+id, exit.Conflict, "only those waits can be released")
}

func TestAPauseHoldsARunThatWaits_long(t *testing.T) {
	s := newSession(t)
	id, _ := s.waitingReport()
	s.do("pause set work --from 2024-01-01T00:00:00Z --until 2100-01-01T00:00:00Z --jobs report")
	s.do("pause set work --for 2h --jobs report")
	s.do("pause list", "active +2024-01-01")
	s.write("mended", "")
	s.do("job run import --wait")
	s.until("execution why "+id, "The pause work holds it until")
	s.do("job disable report")
	s.do("resume work")
	s.until("execution why "+id, "It is held until its job is enabled")
	s.do("job enable report")
	s.untilFile("report", "old")
}

func TestWhatIsShownAsPausedIsPaused_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: first, schedule: "0 0 0 1 1 * 2100", command: "true"}
- {name: next, needs: [{job: first}], command: "echo ran >> DIR/next"}`)
	s.do("job disable next --until 1d")
	s.do("job run first --wait")
	s.until("execution list next --skipped", "skipped +paused")
	s.do("job enable next")
	s.do("pause list", "disable-next +ended")
	s.do("job run first --wait")
	s.untilFile("next", "ran")
	s.pipe(`{pause: none, from: "2100-01-01T00:00", for: 1h, jobs: []}`, "job apply -f -", exit.Failed, "jobs: is empty")
	s.do(`pause set none --for 1h --jobs "" --dry-run`, "--jobs is empty")
}

func TestAnEditSaysWhatItDoesToBookings(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`{name: remind, params: {who: {default: nobody}}, command: "true"}`)
	s.do("job disable remind")
	s.do("job run remind -p who=ann --key a")
	s.do("job run remind -p who=bob --key b")
	s.do("job run remind -p who=bob --key b --at 2100-01-01T00:00", "due at 2100-01-01")
	s.apply(
		`{name: remind, disabled: false, params: {whom: {default: nobody}}, command: "true"}`,
		"params.who: is removed, so any of 2 bookings",
	)
	s.do("execution why "+s.latest("remind", "failed"), "a parameter was missing or wrong")
	s.pipe(
		`{name: other, schedule: "@manually", command: "true"}`,
		"job plan -f - --prune",
		exit.Failed,
		"deleting it cancels 1 booking",
	)
	s.do("job delete remind --yes", "deleting it cancels 1 booking")
}

func TestWhatCanNeverWorkIsSaid(t *testing.T) {
	s := newMemorySession(t)
	const never = `
- {resource: db, capacity: 1}
- {name: all, schedule: "@daily", targets: all, uses: {db: 1}, command: "true"}
- {name: weekly, schedule: "0 5 * * MON", timezone: America/New_York, command: "true"}
- {name: child, needs: [{job: weekly}], for_date: previous, finish_by: "07:00", command: "true"}
- {name: daily, schedule: "0 9 * * *", timezone: America/New_York, wait_for: [{job: child}], command: "true"}
- {name: west, schedule: "0 22 * * *", timezone: America/Los_Angeles, command: "true"}
- {name: east, schedule: "0 9 * * *", timezone: Asia/Tokyo, wait_for: [{job: west}], command: "true"}`
	warnings := []string{
		"all: uses.db: an execution acquires the resource once",
		"child: for_date: only affects manual runs",
		`daily: wait_for "child": is not due on 31\d dates`,
		`child: finish_by: 07:00 is in UTC, 2\d hours after weekly begins the chain; in its zone it would be 2 hours after`,
		`east: wait_for "west": its run for .* is due .* after this job's, which waits only`,
	}
	stdout, stderr, _ := run(t, never, "job", "validate", "-f", "-")
	for _, warning := range warnings {
		if !regexp.MustCompile(warning).MatchString(stdout + stderr) {
			t.Errorf("job validate: no %q in:\n%s%s", warning, stdout, stderr)
		}
	}
	s.apply(never, warnings...)

	const monthly = `{name: monthly, schedule: "0 6 1 * *", command: "true"}`
	s.apply(monthly)
	s.apply(
		`{pause: weekend, schedule: "0 0 * * SAT", for: 48h, jobs: [monthly]}`,
		"the pause will delay the execution of job monthly due at Sat",
	)
	s.apply(monthly, "the pause weekend will delay the execution due at Sat")
}

func TestRemovingAHolidaySkipsNoRunOfANewJob(t *testing.T) {
	s := newMemorySession(t)
	now := time.Now().UTC()
	day := func(n int) time.Time { return now.AddDate(0, 0, n) }
	s.apply(fmt.Sprintf(`
- {calendar: closed, dates: [%s..%s]}
- {name: invoices, schedule: "0 0 %d * *", days: {except: closed, instead: previous}, command: "true"}`, day(0).Format(time.DateOnly), day(3).Format(time.DateOnly), day(3).Day()))
	s.apply(`{calendar: closed, dates: [2020-01-01]}`, "invoices .* "+day(3).Format(time.DateOnly))
	s.do("pause list -o json", `^\[\]`)
}

func TestAnEditThatMovesAHeldDueTimeSaysSoAndLeavesItsDateOwed(t *testing.T) {
	s := newMemorySession(t)
	const job = `{name: billing, schedule: %q, for_date: previous, command: "true"}`
	s.do("pause set hold --for 1h --jobs billing --missed all")
	s.apply(fmt.Sprintf(job, "* * * * * *"))
	yearly := fmt.Sprintf(job, "0 0 8 1 1 *")
	s.poll(func() error {
		_, err := s.try(yearly, "job plan -f -", exit.Failed, "skips the due times that the pause hold holds")
		return err
	})
	s.apply(yearly, "skips the due times that the pause hold holds")
	s.do("resume hold")
	s.do("job attention", `orrery job run billing --date \d{4}-`)
}

func TestAnEditThatMovesTodaysDueTimeIntoThePastSaysSo(t *testing.T) {
	s := newMemorySession(t)
	const job = `{name: report, schedule: "0 0 %d * * *", timezone: "Etc/GMT%+d", command: "true"}`
	offset := time.Now().UTC().Hour() - 12 // of a zone in which it is noon
	s.apply(fmt.Sprintf(job, 20, offset))
	s.apply(fmt.Sprintf(job, 4, offset), `has passed, so that date does not run; to run it: orrery job run report --date \d`)
}

func TestAnEditSaysThatItRepeatsADateThatWasRunByHand(t *testing.T) {
	s := newMemorySession(t)
	const job = `{name: report, schedule: "0 0 %d * * *", timezone: "Etc/GMT%+d", command: "true"}`
	offset := time.Now().UTC().Hour() - 12 // of a zone in which it is noon
	s.apply(fmt.Sprintf(job, 4, offset))
	s.do("job run report")
	s.until("execution list report", "succeeded")
	s.apply(fmt.Sprintf(job, 20, offset), "the new due time .* repeats the work of the due time")
}

func TestTheRunForAnOwedDateSkipsItsNewDueTime(t *testing.T) {
	s := newMemorySession(t)
	const job = `{name: report, schedule: %q, timezone: "Etc/GMT%+d", finish_by: "23:00", disabled: %v, command: "true"}`
	now := time.Now().UTC()
	offset := now.Hour() - 12
	s.do("pause set hold --for 1h --jobs report --missed all")
	s.apply(fmt.Sprintf(job, "* * * * * *", offset, false))
	disabled := fmt.Sprintf(job, "* * * * * *", offset, true)
	s.poll(func() error {
		_, err := s.try(disabled, "job plan -f -", exit.Failed, "skips the due times")
		return err
	})
	s.do("job disable report", "skips the due times that the pause hold holds")
	s.do("resume hold")
	s.apply(fmt.Sprintf(job, "0 0 20 * * *", offset, false))
	s.do("job run report --date "+now.Format(time.DateOnly), "20:00:00 is also for the date .*, so it is skipped")
}

// dailyDueSoon returns a schedule that is due once a day, next in a few seconds, in a zone in which it is noon.
func dailyDueSoon() string {
	offset := time.Now().UTC().Hour() - 12
	due := time.Now().Add(6 * time.Second).In(time.FixedZone("", -offset*3600))
	return fmt.Sprintf(`schedule: "%s * * *", timezone: "Etc/GMT%+d"`, due.Format("5 4 15"), offset)
}

func TestAManualRunMakesUpForTheDueTimeThatAPauseHolds_long(t *testing.T) {
	s := newSession(t)
	s.do("pause set hold --for 1h --missed skip")
	s.apply(fmt.Sprintf(`
- {name: bill, %[1]s, params: {c: {default: all}}, history: 0, command: "echo bill >> DIR/ran"}
- {name: repaired, %[1]s, command: "test -e DIR/up"}
- {name: backfilled, %[1]s, command: "true"}
- {name: partly, %[1]s, each: {c: [a, b]}, command: "test $c = a"}
- {name: one, %[1]s, params: {c: {default: all}}, command: "true"}
- {name: rejected, %[1]s, approval: true, command: "true"}`, dailyDueSoon()))
	s.until("resume hold --dry-run -o json", `"due": 6`)
	s.do("job run bill -p c=all")
	s.untilFile("ran", "bill")
	s.pipe("", "job run repaired --wait", exit.Failed)
	s.write("up", "")
	s.do("job retry repaired --wait")
	_, today := noonZone()
	s.do("job backfill backfilled --wait --from " + today(0) + " --to " + today(0))
	s.pipe("", "job run partly --wait", exit.Failed)
	s.do("job run one -p c=acme --wait")
	s.do("execution reject --yes " + s.id("job run rejected"))

	s.do("resume hold --missed once")
	for _, job := range []string{"repaired", "backfilled", "partly"} {
		s.until("execution list --skipped "+job, "replaced.*catch_up")
	}
	s.do("job attention partly", "orrery execution retry")
	s.until("execution list one", "succeeded.*catch_up")
	s.until("execution list rejected", "queued.*catch_up")
	s.untilFile("ran", "bill")
}

func TestABackfillLeavesOutADueTimeThatWaitsForAMember_long(t *testing.T) {
	s := newSession(t)
	jobs := `{name: dump, ` + dailyDueSoon() + `, tags: {%s}, params: {c: {default: all}}, command: "true"}`
	s.apply(fmt.Sprintf(jobs, "host: away"))
	waits := "still waits to start as execution " + s.latest("dump", "queued")
	_, today := noonZone()
	backfill := "job backfill dump --to " + today(0) + " --from "
	s.pipe("", backfill+today(0), exit.Conflict, "nothing to backfill.*"+waits)
	s.neverSays(backfill+today(0)+" -p c=acme --dry-run", waits)
	s.do(backfill+today(-1), waits+", so the backfill leaves that work out")
	s.apply(fmt.Sprintf(jobs, ""))
	s.until("job backfill dump -o json", `"total": 1`, `"succeeded": 1`)
	s.until("execution list dump", "succeeded.*(schedule|catch_up)")
}

func TestABackfillOfSeveralJobsLeavesOutOnlyWhatWaits_long(t *testing.T) {
	s := newSession(t)
	jobs := fmt.Sprintf(`
- {name: dump, %[1]s, tags: {%%s}, command: "true"}
- {name: mail, %[1]s, command: "true"}`, dailyDueSoon())
	s.apply(fmt.Sprintf(jobs, "host: away"))
	leftOut := "still waits to start as execution " + s.latest("dump", "queued") + ", so the backfill leaves that work out"
	_, today := noonZone()
	backfill := "job backfill dump mail --to " + today(0) + " --from "
	s.do(backfill+today(0)+" --wait", leftOut)
	s.do("job backfill mail -o json", `"total": 1`, `"succeeded": 1`)
	s.do(backfill+today(-1), leftOut)
	s.apply(fmt.Sprintf(jobs, ""))
	s.until("job backfill dump -o json", `"total": 1`, `"succeeded": 1`)
	s.until("job backfill mail -o json", `"total": 2`, `"succeeded": 2`)
}

func TestAManualRunReplacesADueTimeThatWaitsForAMember_long(t *testing.T) {
	s := newSession(t)
	daily := dailyDueSoon()
	s.apply(`{name: dump, ` + daily + `, tags: {host: away}, command: "true"}`)
	waiting := s.latest("dump", "queued")
	s.until("execution list dump", "catch_up")
	s.do("job run dump", "Execution "+waiting+" waits for a member to do the same work; a new run replaces it")
	s.do("execution why "+waiting, "has taken over its work")
}
