package browsertest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// TestTheBrowserCannotWatchTheNetwork starts this test in place of chromium. Go lists interfaces through netlink too.
func TestTheBrowserCannotWatchTheNetwork(t *testing.T) {
	if os.Getenv("AS_BROWSER") != "" {
		_, err := net.Interfaces()
		fmt.Println("sees the interfaces:", err == nil)
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		listener.Close()
		return
	}
	for _, hidden := range []bool{false, true} {
		cmd := exec.Command(os.Args[0], "-test.run="+t.Name())
		cmd.Env = append(os.Environ(), "AS_BROWSER=1")
		if hidden {
			hideNetworkChanges(cmd)
		}
		said, err := cmd.CombinedOutput()
		if want := fmt.Sprintln("sees the interfaces:", !hidden); err != nil || !strings.Contains(string(said), want) {
			t.Errorf("hidden %v: want %q, got %v: %s", hidden, want, err, said)
		}
	}
}
