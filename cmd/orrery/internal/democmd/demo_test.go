//go:build unix

package democmd

import (
	"net"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/clitest"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestDemoTakesAnotherPortUnlessOneWasChosen(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	var said strings.Builder
	cmd, port := Command(), taken.Addr().(*net.TCPAddr).Port
	cmd.SetOut(&said)
	other, err := listenForDemo(cmd, port)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if !other.Addr().(*net.TCPAddr).IP.IsLoopback() || !strings.Contains(said.String(), "is in use") {
		t.Errorf("listens on %v, and says %q", other.Addr(), &said)
	}
	_, stderr, code := clitest.Run(t, Command(), "", "demo", "--port", "70000")
	if code != exit.Usage || !strings.Contains(stderr, "expected 0 to 65535") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}
