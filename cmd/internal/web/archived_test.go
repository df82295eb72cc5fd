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
	b.Says("4 executions")
	b = open(t, m, "jobs/report/executions/1")
	b.Says("all is well")
	b.Picture(*pictures, "archived-execution")
	b.Do(chromedp.Navigate("about:blank")) // or the page could reload the execution after its file is damaged

	files, _ := filepath.Glob(dir + "/runs/*/*/*/*.jsonl.gz")
	for _, file := range files {
		if err := os.Truncate(file, 20); err != nil {
			t.Fatal(err)
		}
	}
	for _, page := range []string{"executions", "jobs/report", "cluster"} {
		b = open(t, m, page)
		b.Says(".jsonl.gz is damaged")
		b.Picture(*pictures, "archive-damaged-"+filepath.Base(page))
	}
}
