//go:build !wasip1

package agentcmd

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// slowLog calls wait before it takes each line.
type slowLog struct {
	wait  func()
	lines []string
}

func (l *slowLog) Write(p []byte) (int, error) {
	l.wait()
	l.lines = append(l.lines, string(p))
	return len(p), nil
}

func TestAStoppedLogReaderBlocksNothing(t *testing.T) {
	for format, count := range map[string]string{"text": " lines=12\n", "json": `"lines":12}`} {
		synctest.Test(t, func(t *testing.T) {
			resume := make(chan struct{})
			out := &slowLog{wait: func() { <-resume }}
			buffered, flush := BufferLog(out)
			log := newLog(buffered, format, new(slog.LevelVar))
			const kept = 8
			for range kept + 12 {
				log.Info(strings.Repeat("x", maxLogBacklog/kept))
			}
			flush()
			close(resume)
			synctest.Wait()
			log.Info("afterwards")
			flush()
			rest := out.lines[kept:]
			if len(rest) != 2 || !strings.Contains(rest[0], count) || !strings.Contains(rest[1], "afterwards") {
				t.Errorf("%s: the log ends with %.200q", format, rest)
			}
		})
	}
}

func TestASlowLogReaderLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &slowLog{wait: func() { time.Sleep(time.Second) }}
		buffered, flush := BufferLog(out)
		var want strings.Builder
		for i := range 1000 {
			fmt.Fprintln(buffered, i)
			fmt.Fprintln(&want, i)
		}
		flush()
		if strings.Join(out.lines, "") != want.String() {
			t.Errorf("got %q", out.lines)
		}
	})
}
