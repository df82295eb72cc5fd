package logscmd

import (
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestLogsKeepRunsThatShareAnID(t *testing.T) {
	var runs []api.Execution
	for i, job := range []string{"a", "h", "a"} {
		runs = append(runs, api.Execution{ID: "1", Group: 1, JobName: job, CreatedAt: time.Unix(int64(i), 0)})
	}
	list := api.ExecutionList{Executions: slices.Repeat(runs, 2)} // as from two patterns
	keepLatest(&list, 10)
	all := list.Executions
	if len(all) != 3 || api.CountExecutions(all) != 3 || !isShadowed(all, 0) || isShadowed(all, 1) || isShadowed(all, 2) {
		t.Errorf("got %+v", all)
	}
}

// The number of waiting outputs is limited too.
func TestLogsLimitWaitingOutputs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		cmd.SetErr(io.Discard)
		f := newFollower(cmd, nil, &logsFlags{}, nil)
		for range maxFollowed {
			f.acquireStream()
		}
		f.waiting = maxWaiting - 1
		last := make(chan bool, 1)
		go func() { last <- f.acquireStream() }()
		synctest.Wait()
		if f.acquireStream() {
			t.Error("more outputs wait than the limit allows")
		}
		f.releaseStream()
		if !<-last || f.waiting != maxWaiting-1 {
			t.Errorf("%d are still waiting after the last turn", f.waiting)
		}
	})
}

func TestLinesStayWhole(t *testing.T) {
	var got strings.Builder
	l := &lineMerger{to: &got}
	a, b := l.newWriter("a"), l.newWriter("longer")
	say := func(w *lineWriter, stream, text string) { _ = w.write(api.OutputEvent{Stream: stream, Data: text}) }
	say(a, "stdout", "one\ntw")
	say(a, "stderr", "oops")
	say(b, "stdout", "other\r\n\n")
	say(a, "stdout", "o\n")
	say(b, "stdout", strings.Repeat("x", maxLine))
	say(b, "stdout", "y")
	a.close()
	b.close()
	want := "a | one\nlonger | other\r\nlonger | \na | two\nlonger | " +
		strings.Repeat("x", maxLine) + "\na | oops\nlonger | y\n"
	if got.String() != want {
		t.Errorf("%q\nwant %q", got.String(), want)
	}
	got.Reset()
	onTerminal := &lineMerger{to: &got, terminal: true, coloured: true}
	w := onTerminal.newWriter("a")
	say(w, "stdout", "10%\r100%\r\n\x1b[31mred\n")
	if want := "\x1b[95ma |\x1b[m 100%\n\x1b[95ma |\x1b[m \x1b[31mred\x1b[m\n"; got.String() != want {
		t.Errorf("on a terminal: %q\nwant %q", got.String(), want)
	}
}

func TestALineWithoutATimeGetsNoDate(t *testing.T) {
	var got strings.Builder
	w := (&lineMerger{to: &got, timed: true}).newWriter("a")
	if err := w.write(api.OutputEvent{Stream: "stderr", Data: "exit status 1\n"}); err != nil {
		t.Fatal(err)
	}
	if words := strings.Join(strings.Fields(got.String()), " "); words != "a | - exit status 1" {
		t.Errorf("it prints %q", got.String())
	}
}
