//go:build linux

package web_test

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// startDemo runs orrery demo until the test ends.
func startDemo(t *testing.T) *member {
	t.Helper()
	program := build(t)
	cmd := exec.Command(program, "demo", "--port", "0")
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_, _ = io.Copy(io.Discard, out)
		if err := cmd.Wait(); err != nil {
			t.Errorf("orrery demo: %v", err)
		}
	})
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if _, url, ok := strings.Cut(lines.Text(), "is ready: "); ok {
			return &member{t: t, url: url + "/"}
		}
	}
	t.Fatal("orrery demo printed no address")
	return nil
}

// TestDemo_long follows the demo's tour in the browser, and takes the README's picture on the way.
func TestDemo_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := startDemo(t)
	b := open(t, m, "jobs/morning-report")
	b.Says("This is a demo.")
	choose(b, "Time zone for display", "The job’s")
	matches(b, ".forecast", "morning-report did not finish by 07:00. It is held up by match-payments")
	matches(b, ".job-head", "It is late. Its last success was")
	const report = `.chain [data-key="morning-report"]`
	matches(b, report, "has not run.*start by 06:4")
	b.Says("1 of 7 dates had a failure")
	inspect(b, "demo")
	b.Look(1000, 1800, false)
	b.PictureOf(".chain-panel", *pictures, "chain")

	choose(b, "For which date", browsertest.JS[string](b, `document.querySelector(".chain-date select")[1].text`))
	matches(b, report, "succeeded.*took 1. min")
	b.Check("the forecast is for another date", `!document.querySelector(".forecast, .chain .critical")`)
	inspect(b, "demo-earlier")

	visit(b, "")
	b.Says("Dependent jobs that cannot run")
	inspect(b, "demo-now")

	visit(b, "jobs/match-payments")
	matches(b, ".job-head", "the bank answered 503")
	b.Press("Retry match-payments")
	b.Press("Retry")
	b.Says("No failure remains")
	matches(b, report, "succeeded")

	b.Expect("net::ERR_") // after an election during the test, the page's event stream may come from the leader
	b.Press("Kill the leader")
	b.Wait(`window.successor = document.body.innerText.match(/(server-\d) took over/)?.[1]`)
	b.Says("The leader is " + browsertest.JS[string](b, "successor"))
	b.Picture(*pictures, "demo-killed")
}
