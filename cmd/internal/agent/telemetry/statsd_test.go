package telemetry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
)

const patience = 2 * time.Minute

// testRegistry returns a registry with one metric of each kind, and a function that increments the
// counters.
func testRegistry() (registry *prometheus.Registry, grow func()) {
	attempts := prometheus.NewCounterVec(
		prometheus.CounterOpts{Name: "orrery_attempts_total"}, []string{"outcome", "reason"},
	)
	failed := prometheus.NewCounterVec(
		prometheus.CounterOpts{Name: "dkron_job_executions_failed_total"}, []string{"job_name"},
	)
	took := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "orrery_attempt_duration_seconds"})
	lost := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "orrery_lost_total"}, []string{"reason"})
	dropped := prometheus.NewCounter(prometheus.CounterOpts{Name: "orrery_dropped_total"})
	members := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "orrery_member_failed"}, []string{"member"})
	waited := prometheus.NewSummary(prometheus.SummaryOpts{Name: "orrery_waited_seconds"})
	registry = prometheus.NewRegistry()
	registry.MustRegister(attempts, failed, took, members, waited, lost, dropped)
	failed.WithLabelValues("team.backup").Add(1_700_000_001)
	members.WithLabelValues("n2").Set(1)
	return registry, func() {
		attempts.WithLabelValues("succeeded", "").Inc()
		attempts.WithLabelValues("failed", "exit").Add(2)
		took.Observe(.5)
		waited.Observe(.25)
		lost.WithLabelValues("silent").Inc()
		dropped.Inc()
	}
}

// sent sends the metrics and returns the lines that arrived.
func sent(t *testing.T, s *statsd, from *prometheus.Registry, server net.PacketConn) []string {
	t.Helper()
	families, err := from.Gather()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.send(context.Background(), families); err != nil {
		t.Fatal(err)
	}
	return received(t, server)
}

// received returns the lines of the next message.
func received(t *testing.T, server net.PacketConn) []string {
	t.Helper()
	buf := make([]byte, 64<<10)
	if err := server.SetReadDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	n, _, err := server.ReadFrom(buf)
	if err != nil {
		t.Fatal(err)
	}
	if n > maxPacket {
		t.Errorf("a datagram of %d bytes", n)
	}
	lines := strings.Split(strings.TrimSuffix(string(buf[:n]), "\n"), "\n")
	slices.Sort(lines)
	return lines
}

func TestStatsd(t *testing.T) {
	for name, c := range map[string]struct {
		network, address string
		sender           statsd
		first, second    []string
	}{
		"plain": {
			"udp", "127.0.0.1:0", statsd{member: "n.1"},
			[]string{
				"orrery.n_1.dkron_job_executions_failed_total.team_backup:1700000001|g",
				"orrery.n_1.member_failed.n2:1|g",
			},
			[]string{
				"orrery.n_1.attempt_duration_seconds_count:1|c",
				"orrery.n_1.attempt_duration_seconds_sum:0.5|c",
				"orrery.n_1.attempts_total.failed.exit:2|c",
				"orrery.n_1.attempts_total.succeeded:1|c",
				"orrery.n_1.dkron_job_executions_failed_total.team_backup:1700000001|g",
				"orrery.n_1.dropped_total:1|c",
				"orrery.n_1.lost_total.silent:1|c",
				"orrery.n_1.member_failed.n2:1|g",
				"orrery.n_1.waited_seconds_count:1|c",
				"orrery.n_1.waited_seconds_sum:0.25|c",
			},
		},
		"with tags, to a socket": {
			"unixgram",
			filepath.Join(t.TempDir(), "s"),
			statsd{member: "n.1", tagged: true, tags: []string{"env:prod"}},
			[]string{
				"dkron_job_executions_failed_total:1700000001|g|#member:n.1,env:prod,job_name:team.backup",
				"orrery_member_failed:1|g|#member:n.1,env:prod,about:n2",
			},
			[]string{
				"dkron_job_executions_failed_total:1700000001|g|#member:n.1,env:prod,job_name:team.backup",
				"orrery_attempt_duration_seconds_count:1|c|#member:n.1,env:prod",
				"orrery_attempt_duration_seconds_sum:0.5|c|#member:n.1,env:prod",
				"orrery_attempts_total:1|c|#member:n.1,env:prod,outcome:succeeded",
				"orrery_attempts_total:2|c|#member:n.1,env:prod,outcome:failed,reason:exit",
				"orrery_dropped_total:1|c|#member:n.1,env:prod",
				"orrery_lost_total:1|c|#member:n.1,env:prod,reason:silent",
				"orrery_member_failed:1|g|#member:n.1,env:prod,about:n2",
				"orrery_waited_seconds_count:1|c|#member:n.1,env:prod",
				"orrery_waited_seconds_sum:0.25|c|#member:n.1,env:prod",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			server, err := net.ListenPacket(c.network, c.address)
			if err != nil {
				t.Fatal(err)
			}
			defer server.Close()
			c.sender.address = server.LocalAddr().String()
			if c.network == "unixgram" {
				c.sender.address = unixScheme + c.address
			}
			from, grow := testRegistry()
			grow() // before the first send, so it is not sent as an increment
			if diff := cmp.Diff(c.first, sent(t, &c.sender, from, server)); diff != "" {
				t.Errorf("at first (-want +got):\n%s", diff)
			}
			grow()
			if diff := cmp.Diff(c.second, sent(t, &c.sender, from, server)); diff != "" {
				t.Errorf("after counters grew (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(c.first, sent(t, &c.sender, from, server)); diff != "" {
				t.Errorf("when nothing grew (-want +got):\n%s", diff)
			}
		})
	}
}

// Each statsd gets its lines as soon as it is configured.
func TestEachStatsdGetsItsLines(t *testing.T) {
	var servers [2]net.PacketConn
	for i := range servers {
		var err error
		servers[i], err = net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer servers[i].Close()
	}
	tel := open(t, nil, io.Discard, Options{
		Statsd:        servers[0].LocalAddr().String(),
		DogStatsd:     servers[1].LocalAddr().String(),
		DogStatsdTags: []string{"env:prod"},
	})
	for i, want := range []string{
		"orrery.n1.member_failed.n2:1|g",
		"orrery_member_failed:1|g|#member:n1,env:prod,about:n2",
	} {
		if got := received(t, servers[i]); !slices.Contains(got, want) {
			t.Errorf("received %q, want %s", got, want)
		}
	}
	var got []string
	tel.Measure(func(_, _ string, _ bool, _ float64, labels ...string) { got = append(got, labels...) })
	if diff := cmp.Diff([]string{"to", "statsd-addr", "to", "dog-statsd-addr"}, got); diff != "" {
		t.Errorf("failures are counted (-want +got):\n%s", diff)
	}
}

// Datagrams fit every network, and nothing is lost between two of them.
func TestDatagramsFitEveryNetwork(t *testing.T) {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	const name, each = "orrery_x", len("orrery.n1.x.0000:-1|g\n") + len("orrery.n1.x.0000:0|g\n")
	values := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name}, []string{"n"})
	registry := prometheus.NewRegistry()
	registry.MustRegister(values)
	for i := range 4 * maxPacket / each {
		values.WithLabelValues(fmt.Sprintf("%04d", i)).Set(-1) // sent as 0 and then a decrement
	}
	values.WithLabelValues("none").Set(math.NaN())
	values.WithLabelValues("endless").Set(math.Inf(1))
	lines := sent(t, &statsd{member: "n1", address: server.LocalAddr().String()}, registry, server)
	for len(lines) < 2*(4*maxPacket/each) {
		lines = append(lines, received(t, server)...)
	}
	slices.Sort(lines)
	if lines[0] != "orrery.n1.x.0000:-1|g" ||
		lines[1] != "orrery.n1.x.0000:0|g" ||
		len(slices.Compact(lines)) != 2*(4*maxPacket/each) {
		t.Errorf("received %q", lines)
	}
}

// A socket that is full because it is not read does not block.
func TestFullSocketDoesNotBlock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	server, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	from, _ := testRegistry()
	families, _ := from.Gather()
	sender := statsd{member: "n1", address: unixScheme + path}
	for end := time.Now().Add(patience); err == nil && time.Now().Before(end); {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		err = sender.send(ctx, families)
		cancel()
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%v, want that the time is up", err)
	}
}

func TestTags(t *testing.T) {
	for tag, good := range map[string]bool{
		"env:prod": true,
		"prod":     true,
		"":         false,
		"a,b":      false,
		"a|b":      false,
		"#a":       false,
		"a\nb":     false,
	} {
		if err := CheckTag(tag); (err == nil) != good {
			t.Errorf("%q: %v", tag, err)
		}
	}
}

// Increments during an outage are sent later, also if statsd was down from the start.
func TestIncrementsSurviveOutage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	sender := statsd{member: "n1", address: unixScheme + path}
	from, grow := testRegistry()
	for range 2 {
		families, _ := from.Gather()
		if err := sender.send(context.Background(), families); err == nil {
			t.Fatal("sending without a statsd does not fail")
		}
		grow()
	}
	server, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	if got := sent(t, &sender, from, server); !slices.Contains(got, "orrery.n1.attempts_total.failed.exit:4|c") {
		t.Errorf("got %q, want that 4 attempts failed", got)
	}
}

func TestInvalidCollectorAddresses(t *testing.T) {
	for address, good := range map[string]bool{
		"127.0.0.1:8125":    true,
		"[::1]:8125":        true,
		"statsd:8125":       true,
		"statsd":            false,
		":8125":             false,
		"statsd:0":          false,
		"statsd:99999":      false,
		"a/b:8125":          false,
		"udp://statsd:8125": false,
		"unix:///run/s":     false,
	} {
		if err := CheckStatsd(address, false); (err == nil) != good {
			t.Errorf("statsd %s: %v", address, err)
		}
	}
	if err := CheckStatsd("unix:///run/s", true); err != nil {
		t.Error(err)
	}
	err := CheckStatsd("unix://s", true)
	if err == nil || !strings.HasSuffix(err.Error(), "or unix:///path of a socket") {
		t.Errorf("a socket without a folder: %v", err)
	}
	for text, want := range map[string]string{
		"collector:4317":                 "grpc",
		"http://collector:4317":          "grpc",
		"https://collector:4318":         "https://collector:4318/v1/traces",
		"https://otlp.example.com/otlp/": "https://otlp.example.com/otlp/v1/traces",
		"collector":                      "",
		"ftp://collector:1":              "",
		"http://%":                       "",
		"http://":                        "",
		"http://user:password@collector": "",
		"http://collector?token=x":       "",
	} {
		got := ""
		if e, err := ParseEndpoint(text); err == nil && e.grpc {
			got = "grpc"
		} else if err == nil {
			got = e.signal("traces")
		}
		if got != want {
			t.Errorf("%s is read as %q, want %q", text, got, want)
		}
	}
}
