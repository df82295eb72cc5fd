package orrerytest

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestFanOutExamplesAreValid(t *testing.T) {
	validExamples(t, "jobs/parameters.md", "jobs/fan-out.md")
}

// This follows docs/jobs/fan-out.md.
func TestFanOutManual_long(t *testing.T) {
	longtest.Only(t)
	ready := t.TempDir() + "/us-is-ready"
	r := followText(t, strings.ReplaceAll(repoFile(t, "docs/jobs/fan-out.md"), "/tmp/us-is-ready", ready))
	r.start(nil)
	r.bePatient()
	r.do("resume")

	r.save()
	r.enter(`all 3 items succeeded`, regexp.QuoteMeta(`{"acme":"100","globex":"101","initech":"102"}`))
	r.enter(`(?m)^#2 +initech +succeeded`, `(?m)^billing globex$`, `(?m)^\d+\.1 +invoice +globex +succeeded`)
	if list := r.do("execution list close-month"); strings.Count(list, "succeeded") != 1 {
		t.Errorf("the next job did not run once:\n%s", list)
	}
	r.do("execution list invoice --member m1", `(?s)^[^\n]*\n\d+ +invoice +succeeded +3/3 [^\n]*\n$`)

	r.save()
	_, block := r.next("sh")
	output := r.shell("set +e\n" + block)
	for _, want := range []string{
		`item {"name":"us","replicas":5} (`, "failed: 1 of 3 items succeeded, 1 failed, 1 not started",
		"No more items were started after 1 failure.", "The job sets stop_after: 1.",
	} {
		if !strings.Contains(output, want) {
			t.Errorf("no %q in:\n%s", want, output)
		}
	}
	r.do("execution items deploy", `(?s)"us".*failed.*exit code 3.*"asia".*skipped.*too many others.*"eu".*succeeded`)
	r.untilStatus(`deploy.*1 of 3 items failed: .*"us"`)
	r.enter(`all 2 items succeeded`)
	r.do("logs deploy", `3 replicas in eu`, `5 replicas in us`, `2 replicas in asia`)

	r.save()
	r.enter(`all 8 items succeeded`, `reindex\[7\] \| rows where id % 8 = 7`)
	r.save()
	r.enter(`1 of 1 member succeeded`, `(?m)^\d+\.0 +m1 +succeeded`)

	for _, job := range []string{"invoice", "deploy", "reindex", "patch"} {
		r.apply(r.do("job export "+job), "unchanged")
	}
	badLists(r)
	longLists(r)
}

// longLists hands on the longest list as a result, and one that is longer.
func longLists(r *recipe) {
	r.apply(`
- {name: find, params: {n: {}}, command: 'echo "ids=[$(seq -s, 1000001 $((1000000 + n)))]" >> "$ORRERY_RESULTS"'}
- {name: bill, needs: [{job: find}], each: {id: {from: find.ids}}, parallel: 8, command: 'test $id != 1000777'}`)
	r.do("job run find -p n=1024 --wait")
	r.until("execution list bill", `(?m)^\d+ +bill `)
	r.pipe(
		"",
		"execution wait bill",
		exit.Failed,
		`item 1000777 \(\d+\.776\) failed: exit code 1`,
		"1023 of 1024 items succeeded, 1 failed",
	)
	r.do("execution get bill", `exit_code: 1\n`, `name: "1000777"`)
	r.do("execution items bill", `^ID[^\n]*\n\d+\.776 +1000777 +failed`)
	r.do("job run find -p n=1025 --wait")
	r.until("execution list bill", `(?ms)^\d+ +bill .*^\d+ +bill `)
	r.pipe("", "execution wait bill", exit.Failed, "1025 items: must be at most 1024")
}

// badLists checks that a list that is no good fails its run with the reason, and starts nothing.
func badLists(r *recipe) {
	r.apply(`{name: any, params: {list: {}}, each: {word: {from: list}}, command: 'echo "$word"'}`)
	for list, want := range map[string]string{
		`a,b`:                                   `"a,b" is not a list`,
		`{"a":1}`:                               `is not a list`,
		`["a",`:                                 `is malformed`,
		`["a",null]`:                            `item 1 is null`,
		"[0" + strings.Repeat(",0", 1024) + "]": `1025 items: must be at most 1024`,
	} {
		r.pipe("", fmt.Sprintf("job run any --wait -p 'list=%s'", list), exit.Failed, want)
		r.do("execution why any", "Nothing was started: .*"+want)
		if items := r.do("execution items any -o json"); items != "[]\n" {
			r.Errorf("%s has items: %s", list, items)
		}
	}
	r.do("job run any --wait -p list=[]", "succeeded: the list is empty")
	r.do("execution why any", "nothing to do")
}
