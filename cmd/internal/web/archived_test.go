//go:build linux

package web_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestPagesContinueInTheArchive_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	dir, m := t.TempDir(), start(t)
	m.ask("PUT", "v1/archive", fmt.Sprintf(`{"url":"file://%s"}`, dir))
	m.ask("POST", "v1/jobs", `{"name":"report","schedule":"@manually","command":"echo all is well","history":1}`)
	for range 4 {
		m.ask("POST", "v1/jobs/report/run?wait=30s", "")
	}
	m.ask("POST", "v1/archive/flush", "")
	for end := time.Now().Add(time.Minute); !strings.Contains(
		string(m.ask("GET", "v1/archive", "")), `"waiting":0`,
	); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the rows are not written: %s", m.ask("GET", "v1/archive", ""))
		}
	}
	b := open(t, m, "executions")
	load := func(page string) {
		b.Do(chromedp.Navigate("about:blank"))
		b.Settle()
		b.Do(chromedp.Navigate(m.page(page)))
		b.Settle() // or a wait may begin in the context of the former page
	}
	b.Says("4 executions")
	b.Do(chromedp.Navigate(m.page("jobs/report/executions/1")))
	b.Says("all is well")
	b.Picture(*pictures, "archived-execution")

	m.ask("POST", "v1/jobs", `{"name":"quiet","schedule":"@manually","command":"true","history":0}`)
	m.ask("POST", "v1/jobs/quiet/run", "")
	b.Expect("404")
	for _, page := range []string{"executions", "jobs/quiet", "jobs/quiet/executions/5"} {
		load(page)
		b.Says("executions of jobs with history: 0 are not kept")
		b.Picture(*pictures, "archive-gap-"+filepath.Base(page))
	}

	b.Do(chromedp.Navigate(m.page("executions?job=report")))
	b.Says("4 executions")
	b.Do(chromedp.Navigate(m.page("executions?job=nope")))
	b.Says("Retry")
	b.Do(chromedp.WaitNotPresent(chromedp.CSS(".all-runs")))
	b.Picture(*pictures, "archive-no-job")

	b.Do(chromedp.Navigate("about:blank")) // or the page could reload during the restore

	m.ask("POST", "v1/jobs", `{"name":"late","schedule":"@manually","command":"true"}`)
	snapshot := string(m.ask("GET", "v1/snapshot", ""))
	m.ask("POST", "v1/jobs/late/run?wait=30s", "")
	m.ask("POST", "v1/snapshot", snapshot) // so that the audit log needs the archive, too
	m.ready()
	load("jobs/late")
	b.Says("The history has no recent execution")
	b.Picture(*pictures, "archive-restored-job")

	files, _ := filepath.Glob(dir + "/runs/*/*/*/*.jsonl.gz")
	for _, file := range files {
		if err := os.Truncate(file, 20); err != nil {
			t.Fatal(err)
		}
	}
	for _, page := range []string{"executions", "jobs/report", "cluster"} {
		load(page)
		b.Says(".jsonl.gz is damaged")
		matches(b, ".mistakes.odd", "Warning: ")
		b.Picture(*pictures, "archive-damaged-"+filepath.Base(page))
	}
}
