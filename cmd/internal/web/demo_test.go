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
	"time"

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
	longtest.Avoid(t, "TZ=Europe/Berlin 0 1 * * *", 3*time.Minute) // the nightly chain would add a date
	m := startDemo(t)
	b := open(t, m, "jobs/morning-report")
	b.Says("This is a demo.")
	b.Says("morning-report must finish by")
	b.Says("1 of 7 dates had a failure")
	inspect(b, "demo")

	b.Press("match-payments")
	b.Says("the bank answered 503")
	b.Press("Retry match-payments")
	b.Press("Retry")
	b.Says("No failure remains")

	b.Press("morning-report")
	b.Says("Morning report")
	browsertest.JS[bool](b, `(() => {
		const choice = document.querySelector(".zone-line select");
		choice.value = "job";
		return choice.dispatchEvent(new Event("change"));
	})()`)
	b.Wait(drawn + ` && /must finish by .*07:00/.test(document.querySelector(".forecast")?.innerText)`)
	b.Look(1000, 1500, false)
	b.PictureOf(".chain-panel", *pictures, "chain")

	b.Expect("net::ERR_") // after an election during the test, the page's event stream may come from the leader
	b.Press("Kill the leader")
	b.Wait(`window.successor = document.body.innerText.match(/(server-\d) took over/)?.[1]`)
	b.Says("The leader is " + browsertest.JS[string](b, "successor"))
	b.Picture(*pictures, "demo-killed")
}
