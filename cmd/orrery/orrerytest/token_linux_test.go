package orrerytest

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// connectWorker starts the remote worker till.
func connectWorker(t *testing.T, g guarded, token string) {
	worker := exec.CommandContext(
		t.Context(), g.program, "agent", "--node-name", "till", "--data-dir", "data",
		"--connect", g.url, "--connect-token", token,
	)
	worker.Dir = t.TempDir()
	worker.Cancel = func() error { return worker.Process.Signal(syscall.SIGTERM) }
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = worker.Wait() }) // it fails once it is removed
}

func TestCommandsShowARemoteWorkerAndItsToken_long(t *testing.T) {
	g := newGuarded(t)
	token, err := g.try(
		"",
		"token create berlin --role worker --tag site=berlin",
		0,
		"connect-token-file: ",
		"jobs of any scope that name one of these tags: site=berlin",
	)
	if err != nil {
		t.Fatal(err)
	}
	connectWorker(t, g, strings.TrimSpace(token))
	g.until("member list", `till +remote +alive .* \* .*site=berlin`)
	g.do("token list", `berlin +\* +worker .*site=berlin +1\n`)
	g.do("recording") // which does not ask the worker
	g.do("token delete berlin", "keep getting jobs: till")
	g.do("member delete till", "deleted till")
}
