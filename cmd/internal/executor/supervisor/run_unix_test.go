//go:build unix

package supervisor

import (
	"os/exec"
	"testing"
)

func TestAStartingSupervisorHasAProcessBeforeItRuns(t *testing.T) {
	dir := t.TempDir()
	stderr, err := CreateStderr(dir)
	if err != nil {
		t.Fatal(err)
	}
	starting := exec.Command("cat")
	starting.Stderr = stderr
	stdin, _ := starting.StdinPipe()
	if err := starting.Start(); err != nil {
		t.Fatal(err)
	}
	stderr.Close()
	if !HasProcess(dir) || IsRunning(dir) {
		t.Errorf("while it starts: has a process %t, is running %t", HasProcess(dir), IsRunning(dir))
	}
	stdin.Close()
	if err := starting.Wait(); err != nil || HasProcess(dir) {
		t.Errorf("after its exit with %v: has a process %t", err, HasProcess(dir))
	}
}
