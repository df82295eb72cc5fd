package agent_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
)

// The receiver gets changes and refusals at any log level, each as JSON that fits a syslog message.
func TestAuditLinesReachSyslog(t *testing.T) {
	t.Parallel()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	r := startWith(t, agent.Options{
		Config: devConfig(
			t, "--api-token", tokenLine, "--log-level", "error", "--audit-to", "tcp://"+l.Addr().String(),
		),
	}, token)
	r.ask("DELETE", "/v1/jobs/"+strings.Repeat("x", 20_000), nil)
	r.until("the job is written", func() bool {
		code, _ := r.ask("PUT", "/v1/jobs/backup", shell("backup", "@daily", "true"), token)
		return code < http.StatusMultipleChoices
	})

	_ = l.SetDeadline(time.Now().Add(timeout))
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(timeout))
	wanted := map[string]bool{"n1  DELETE 401": true, "n1 test PUT 201": true}
	for from := bufio.NewReader(conn); len(wanted) > 0; {
		var length int
		if _, err := fmt.Fscanf(from, "%d ", &length); err != nil || length > 8<<10 {
			t.Fatalf("a message of %d bytes, %v; missing: %v", length, err, wanted)
		}
		message := make([]byte, length)
		_, _ = io.ReadFull(from, message)
		_, text, _ := strings.Cut(string(message), " orrery - audit - ")
		var line struct {
			Member string
			Audit  struct {
				Who, Method string
				Status      int
			}
		}
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			t.Fatalf("%s: %v", message, err)
		}
		delete(wanted, fmt.Sprintf("%s %s %s %d", line.Member, line.Audit.Who, line.Audit.Method, line.Audit.Status))
	}
}
