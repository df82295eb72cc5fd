package status

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

// meshMember is one of the servers s1, s2 and s3, or the worker w1. s1 leads.
type meshMember struct {
	Member
	Peers
	name    string
	cut     string // "s2>w1" means that s2 cannot connect to w1
	healsAt time.Time
}

func (m meshMember) Self() gateway.Self { return gateway.Self{Name: m.name} }
func (meshMember) Leader() string       { return "s1" }

func (meshMember) Members() (all []api.Member) {
	for _, name := range []string{"s1", "s2", "s3", "w1"} {
		all = append(all, api.Member{Name: name, Server: name != "w1", Status: api.MemberAlive})
	}
	return all
}

func (m meshMember) Liveness(_ context.Context, to string) (api.Health, error) {
	if strings.Contains(m.cut, m.name+">"+to) && time.Now().Before(m.healsAt) {
		return api.Health{}, io.EOF
	}
	return api.Health{}, nil
}

func (m meshMember) Reach(ctx context.Context, to string) Reach {
	if _, err := m.Liveness(ctx, to); err != nil {
		return nil
	}
	m.name = to
	return New(m, m, nil).Reach(ctx)
}

func TestBrokenLinksAreNamed(t *testing.T) {
	for name, c := range map[string]struct {
		cut   string
		lasts time.Duration
		want  []string
	}{
		"of the leader":       {"s1>w1 w1>s1", time.Hour, []string{"s1 w1"}},
		"of both followers":   {"s2>w1 s3>w1", time.Hour, []string{"s2 w1", "s3 w1"}},
		"only toward servers": {"w1>s2", time.Hour, []string{"s2 w1"}},
		"between followers":   {"s2>s3 s3>s2", time.Hour, []string{"s2 s3"}},
		"a dead worker":       {"s1>w1 s2>w1 s3>w1", time.Hour, nil},
		"a hiccup":            {"s2>w1", monitorEvery + time.Second, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := meshMember{name: "s1", cut: c.cut, healsAt: time.Now().Add(c.lasts)}
			ctx, cancel := context.WithTimeout(t.Context(), monitorEvery+2*confirmLinksAfter)
			defer cancel()
			r := New(m, m, nil)
			r.monitorLinks(gateway.New(m, gateway.Options{}).AsMember(ctx))
			var s api.Status
			r.addLinks(&s)
			if !slices.EqualFunc(s.Findings, c.want, func(f api.Finding, want string) bool {
				server, member, _ := strings.Cut(want, " ")
				return f.ID == "links:"+server && strings.Contains(f.Text, "with "+member+":")
			}) {
				t.Errorf("%s: %+v, want %q", name, s.Findings, c.want)
			}
		})
	}
}
