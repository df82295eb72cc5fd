package offload

import (
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// The Executor calls Started, and each request to the API calls Backlog. A named pipe stands in for a disk that hangs.
func TestStartedAndBacklogDoNotWaitForAWrite(t *testing.T) {
	s, err := NewSender(SenderConfig{Dir: t.TempDir(), Every: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	id := execution.AttemptID{Execution: 1}
	if _, err := s.packer.add(id, object{}); err != nil {
		t.Fatal(err)
	}
	path := s.packer.open[shelfOf(id.Execution)].path
	_ = os.Remove(path) // otherwise Mkfifo fails
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	go s.packer.add(id, object{text: []byte(strings.Repeat("x", 2<<20))}) // more than a pipe holds
	pipe, err := os.Open(path)                                            // returns once the writer has opened its end
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	defer io.Copy(io.Discard, pipe)
	backlog := make(chan Backlog, 1)
	go func() {
		s.Started(execution.AttemptID{Execution: 2}, 0, time.Now())
		backlog <- s.Backlog()
	}()
	select {
	case b := <-backlog:
		if b.Open != 2 {
			t.Errorf("%+v, want the first output and the new attempt", b)
		}
	case <-time.After(time.Minute):
		t.Error("they wait for the write")
	}
}
