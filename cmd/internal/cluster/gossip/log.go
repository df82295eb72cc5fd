package gossip

import (
	"bytes"
	"context"
	"log"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// Limits for serf's warnings: anyone who can send packets can cause them, and each costs a
// line.
const (
	warningBurst      = 20
	warningsPerSecond = 1

	repeatEvery = time.Minute // the same warning from one address
	maxRepeats  = 256         // remembered addresses and texts
)

// serfLog receives the log of serf and memberlist. Their information becomes debug, as we
// report what matters ourselves; their warnings are rephrased where possible.
type serfLog struct {
	log     *slog.Logger
	limit   *rate.Limiter
	omitted atomic.Int64 // omitted warnings
	closing atomic.Bool  // warnings are caused by the shutdown

	mu     sync.Mutex
	logged map[string]time.Time // warnings, with their source
}

func newSerfLog(to *slog.Logger) *serfLog {
	return &serfLog{log: to, limit: rate.NewLimiter(warningsPerSecond, warningBurst), logged: map[string]time.Time{}}
}

func (l *serfLog) logger() *log.Logger { return log.New(l, "", 0) }

// levels are how lines from serf and memberlist begin, before "] ".
var levels = map[string]slog.Level{
	"[DEBUG": slog.LevelDebug,
	"[INFO":  slog.LevelDebug,
	"[WARN":  slog.LevelWarn,
	"[ERR":   slog.LevelWarn,
	"[ERROR": slog.LevelWarn,
}

const (
	warnSecret    = "received gossip with a different encrypt secret, or none: all members must have the same"
	warnNotMember = "received gossip from a program that is not a member"
	warnUDP       = "a member can be reached by TCP, but not by UDP: open the gossip port for both"
)

// rewrites maps fragments of serf's warnings to our texts; the first match counts. "" suppresses a
// warning: members refute stale updates at each restart, and claim reports duplicate names.
var rewrites = []struct{ part, text string }{
	{"Refuting", ""},
	{"onflict", ""},
	{"no installed keys", warnSecret},
	{"encryption is ", warnSecret},
	{"UDP probes failed", warnUDP},
	{"from=", warnNotMember},
}

// Write handles one line.
func (l *serfLog) Write(line []byte) (int, error) {
	level, text := slog.LevelDebug, bytes.TrimSpace(line)
	word, rest, _ := bytes.Cut(text, []byte("] "))
	if known, ok := levels[string(word)]; ok {
		level, text = known, rest
	}
	if level < slog.LevelWarn || l.closing.Load() {
		l.log.Debug(string(text))
	} else {
		l.rewrite(string(text))
	}
	return len(line), nil
}

// rewrite logs a warning of serf.
func (l *serfLog) rewrite(text string) {
	for _, o := range rewrites {
		if !strings.Contains(text, o.part) {
			continue
		}
		l.log.Debug(text)
		if o.text != "" {
			l.warn(o.text, sourceOf(text))
		}
		return
	}
	l.warn(text, slog.Attr{})
}

// sourceOf identifies the source of a warning: its address without the port, which changes, or the
// member.
func sourceOf(text string) slog.Attr {
	if _, from, ok := strings.Cut(text, "from="); ok {
		if host, _, err := net.SplitHostPort(from); err == nil {
			from = host
		}
		return slog.String("from", from)
	}
	_, member, _ := strings.Cut(text, "connect to ")
	member, _, _ = strings.Cut(member, " ")
	return slog.String("member", member)
}

func (l *serfLog) warn(text string, about slog.Attr) {
	if !l.log.Enabled(context.Background(), slog.LevelWarn) || l.loggedRecently(text+about.String()) {
		return
	}
	if !l.limit.Allow() {
		l.omitted.Add(1)
		return
	}
	var attrs []slog.Attr
	if about.Key != "" {
		attrs = append(attrs, about)
	}
	if n := l.omitted.Swap(0); n > 0 {
		attrs = append(attrs, slog.Int64("left_out", n))
	}
	l.log.LogAttrs(context.Background(), slog.LevelWarn, text, attrs...)
}

func (l *serfLog) loggedRecently(what string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if now.Sub(l.logged[what]) < repeatEvery {
		return true
	}
	if len(l.logged) >= maxRepeats {
		clear(l.logged)
	}
	l.logged[what] = now
	return false
}
