package gossip

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSerfLogRewrites(t *testing.T) {
	for line, want := range map[string]string{
		"[ERR] memberlist: broken":   `level=WARN msg="memberlist: broken"`,
		"[WARN] serf: odd\n":         `level=WARN msg="serf: odd"`,
		"[INFO] serf: joined":        `level=DEBUG msg="serf: joined"`,
		"[DEBUG] memberlist: stream": `level=DEBUG msg="memberlist: stream"`,
		"no level":                   `level=DEBUG msg="no level"`,
		"[ODD] level":                `level=DEBUG msg="[ODD] level"`,
		"":                           `level=DEBUG msg=""`,

		"[WARN] memberlist: Refuting an alive message for 's3' (127.0.0.3:1) meta:([255 133] VS [255 132]), vsn:([] VS [])": `level=DEBUG msg="memberlist: Refuting`,
		"[ERR] memberlist: Decrypt packet failed: no installed keys could decrypt the message from=10.0.0.9:4711":           `level=WARN msg="` + warnSecret + `" from=10.0.0.9` + "\n",
		"[ERR] memberlist: discarding packet with unacceptable label \"\\x00\": from=10.0.0.9:4711":                         `level=WARN msg="` + warnNotMember + `" from=10.0.0.9` + "\n",
		"[WARN] memberlist: Was able to connect to s2 over TCP but UDP probes failed, network may be misconfigured":         `level=WARN msg="` + warnUDP + `" member=s2`,
	} {
		var out bytes.Buffer
		l := newSerfLog(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})))
		if n, err := l.Write([]byte(line)); n != len(line) || err != nil {
			t.Errorf("%q: wrote %d, %v", line, n, err)
		}
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q came out as %q, want %q in it", line, out.String(), want)
		}
	}
}

// Garbage packets cannot flood the log with serf's warnings.
func TestWarningsAreRateLimited(t *testing.T) {
	l := newSerfLog(slog.New(slog.DiscardHandler))
	for i := range 3 * maxRepeats {
		l.loggedRecently(fmt.Sprint(i))
		if len(l.logged) > maxRepeats {
			t.Fatalf("%d complaints are remembered", len(l.logged))
		}
	}
}

// When the rate limit allows it again, the log says how many warnings were omitted.
func TestOmittedWarningsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		l := newSerfLog(slog.New(slog.NewTextHandler(&out, nil)))
		complain := func(i int) { _, _ = fmt.Fprintf(l, "[ERR] memberlist: Decrypt packet failed from=10.0.0.%d:1", i) }
		for i := range warningBurst + 7 {
			for range 10 { // each address counts once
				complain(i)
			}
		}
		time.Sleep(time.Hour)
		complain(-1)
		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		if len(lines) != warningBurst+1 || !strings.HasSuffix(lines[warningBurst], "left_out=7") {
			t.Errorf("%d lines, the last %s", len(lines), lines[len(lines)-1])
		}
	})
}
