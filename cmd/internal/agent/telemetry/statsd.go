package telemetry

import (
	"context"
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"

	dto "github.com/prometheus/client_model/go"
)

// maxPacket is the maximum size of a datagram in bytes, which fits every network without
// fragmentation.
const maxPacket = 1432

// statsd sends metrics as statsd lines, or with tags as Datadog does. Counters are sent as
// increments. The address is resolved each time, as collectors may move.
type statsd struct {
	address string
	member  string
	tags    []string
	tagged  bool

	last map[string]float64 // counter values when last sent or first seen; nil: never
}

func (s *statsd) send(ctx context.Context, families []*dto.MetricFamily) error {
	network, address := "udp", s.address
	if path, ok := strings.CutPrefix(address, unixScheme); ok {
		network, address = "unixgram", path
	}
	w := &lines{}
	w.conn, w.err = new(net.Dialer).DialContext(ctx, network, address)
	if w.err == nil {
		defer w.conn.Close()
		if end, ok := ctx.Deadline(); ok {
			w.err = w.conn.SetWriteDeadline(end)
		}
	}
	now := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			s.write(w, now, f, m)
		}
	}
	w.flush()
	if w.err == nil || s.last == nil { // increments wait until the collector is back
		s.last = now
	}
	return w.err
}

// write writes one metric. For a distribution, it writes the count and the sum.
func (s *statsd) write(w *lines, now map[string]float64, f *dto.MetricFamily, m *dto.Metric) {
	name, tags := s.name(f.GetName(), m)
	count := func(name string, value float64) {
		now[name+tags] = value
		if grew := value - s.last[name+tags]; s.last != nil && grew > 0 {
			w.add(name, grew, "c", tags)
		}
	}
	switch {
	case m.Counter != nil && isJobMetric(m):
		// This counter is in the state and outlives all members, so it is not this member's
		// increment.
		w.add(name, m.GetCounter().GetValue(), "g", tags)
	case m.Counter != nil:
		count(name, m.GetCounter().GetValue())
	case m.Gauge != nil:
		w.add(name, m.GetGauge().GetValue(), "g", tags)
	case m.Histogram != nil:
		count(name+"_count", float64(m.GetHistogram().GetSampleCount()))
		count(name+"_sum", m.GetHistogram().GetSampleSum())
	case m.Summary != nil:
		count(name+"_count", float64(m.GetSummary().GetSampleCount()))
		count(name+"_sum", m.GetSummary().GetSampleSum())
	}
}

func isJobMetric(m *dto.Metric) bool {
	return len(m.GetLabel()) == 1 && m.GetLabel()[0].GetName() == "job_name"
}

// name returns the metric's name in /metrics with its labels as tags. Without tags, member and
// labels become part of the name.
func (s *statsd) name(name string, m *dto.Metric) (full, tags string) {
	if s.tagged {
		all := append([]string{"#member:" + tagValue.Replace(s.member)}, s.tags...)
		for _, l := range m.GetLabel() {
			if l.GetName() == "member" { // the member that the metric is about, not its sender
				all = append(all, "about:"+tagValue.Replace(l.GetValue()))
			} else if l.GetValue() != "" {
				all = append(all, l.GetName()+":"+tagValue.Replace(l.GetValue()))
			}
		}
		return name, strings.Join(all, ",")
	}
	parts := []string{"orrery", namePart.Replace(s.member), strings.TrimPrefix(name, "orrery_")}
	for _, l := range m.GetLabel() {
		if l.GetValue() != "" {
			parts = append(parts, namePart.Replace(l.GetValue()))
		}
	}
	return strings.Join(parts, "."), ""
}

var (
	tagValue = strings.NewReplacer(",", "_", "|", "_", "#", "_", "\n", "_")
	namePart = strings.NewReplacer(".", "_", ":", "_", "|", "_", "@", "_", "#", "_", "/", "_", " ", "_", "\n", "_")
)

// lines collects lines into datagrams. After an error it ignores further ones.
type lines struct {
	conn net.Conn
	buf  []byte
	err  error
}

func (w *lines) add(name string, value float64, kind, tags string) {
	if math.IsNaN(value) || math.IsInf(value, 0) || w.err != nil {
		return
	}
	if value < 0 && tags == "" { // plain statsd treats a signed value as a change
		w.add(name, 0, kind, tags)
	}
	line := name + ":" + strconv.FormatFloat(value, 'f', -1, 64) + "|" + kind
	if tags != "" {
		line += "|" + tags
	}
	if len(w.buf)+len(line)+1 > maxPacket {
		w.flush()
	}
	w.buf = append(append(w.buf, line...), '\n')
}

func (w *lines) flush() {
	if len(w.buf) > 0 && w.err == nil {
		_, w.err = w.conn.Write(w.buf)
	}
	w.buf = w.buf[:0]
}

const unixScheme = "unix://"

// CheckStatsd checks the address of a statsd. Only DogStatsD supports Unix sockets.
func CheckStatsd(address string, dog bool) error {
	expected := "expected host:port, such as 127.0.0.1:8125"
	if dog {
		expected += ", or unix:///path of a socket"
		if path, ok := strings.CutPrefix(address, unixScheme); ok && strings.HasPrefix(path, "/") {
			return nil
		}
	}
	if !isHostPort(address) {
		return fmt.Errorf("%s", expected)
	}
	return nil
}

// CheckTag checks a tag for DogStatsD.
func CheckTag(tag string) error {
	if tag == "" || strings.ContainsAny(tag, ",|#\n") {
		return fmt.Errorf("tag %q: expected a tag such as env:prod, without a comma, | or #", tag)
	}
	return nil
}

func isHostPort(address string) bool {
	host, port, err := net.SplitHostPort(address)
	n, numErr := strconv.ParseUint(port, 10, 16)
	return err == nil && numErr == nil && n > 0 && host != "" && !strings.ContainsAny(host, "/ ")
}
