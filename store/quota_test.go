package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

type quotas = map[access.Quota]int64

// limit writes the scope busy of twoTeams with quotas.
func (s *script) limit(author *orrerypb.Author, all quotas) string {
	scope := *s.state.Catalog().Scope("busy")
	scope.Quotas = all
	return s.send(author, writeNamed(options{}, wire.FromScope(scope), &orrerypb.WriteNamed{}))
}

// fills returns the quotas and full tables that an author sees.
func (s *script) fills(author *orrerypb.Author) string {
	r := s.state.Answer(&orrerypb.Request{
		Author: author,
		Body:   &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{FillsAtNs: ns(s.now)}},
	})
	var all []string
	for _, f := range slices.Concat(r.Quotas, r.Full) {
		all = append(all,
			fmt.Sprintf("%s %s %d/%d", f.Scope, f.Of, f.Used, f.Limit)+
				pick.If(f.Waiting > 0, fmt.Sprint("+", f.Waiting), "")+pick.If(f.Exhausted, " exhausted", ""))
	}
	return strings.Join(all, ", ")
}

func (s *script) wantFills(t *testing.T, author *orrerypb.Author, want string) {
	t.Helper()
	if got := s.fills(author); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyAdminsOfTheClusterSetQuotas(t *testing.T) {
	s := twoTeams(t)
	own := s.admit(&orrerypb.TokenRecord{Name: "boss", Scope: "busy", Role: uint32(access.RoleAdmin)})
	begins(t, s.limit(own, quotas{access.QuotaJobs: 1}), "forbidden: this needs the role admin in the whole cluster")
	begins(t, s.limit(nil, quotas{access.QuotaJobs: 1}), "done")
	for _, other := range []quotas{nil, {access.QuotaJobs: 2}} {
		begins(t, s.limit(own, other), "forbidden")
	}
	s.wantFills(t, own, "busy jobs 1/1")
	s.wantFills(t, s.writer("ci", "quiet"), "")
}

func TestTheQuotaOfJobsRefusesOnlyGrowth(t *testing.T) {
	s := twoTeams(t)
	s.limit(nil, quotas{access.QuotaJobs: 2})
	begins(t, s.run("put b scope=busy"), "done")
	begins(t, s.run("put c scope=busy"), "conflict: quota of jobs: scope busy would have 3, and may have 2")
	begins(t, s.run("put quiet scope=busy"), "conflict: quota of jobs")
	s.limit(nil, quotas{access.QuotaJobs: 1})
	begins(t, s.run("put b scope=busy retries=1"), "done")

	list := func(puts ...string) string {
		write := &orrerypb.WriteJobs{Deletes: []*orrerypb.DeleteJob{s.command(parseLine("delete b")).GetDeleteJob()}}
		for _, name := range puts {
			write.Puts = append(write.Puts, s.command(parseLine("put "+name+" scope=busy")).GetPutJob())
		}
		return s.send(nil, &orrerypb.Command{Body: &orrerypb.Command_WriteJobs{WriteJobs: write}})
	}
	begins(t, list("c", "d"), "conflict: quota of jobs")
	begins(t, list("c"), "done")
	begins(t, s.run("put c scope=quiet"), "done")
	s.wantFills(t, nil, "busy jobs 1/1")
}

func TestTheQuotaOfBookingsCountsThoseThatWait(t *testing.T) {
	s := twoTeams(t)
	s.limit(nil, quotas{access.QuotaBookings: 1})
	begins(t, s.run("book busy a at=1h"), "done")
	begins(t, s.run("book busy b at=1h"), "conflict: quota of bookings: scope busy would have 2")
	begins(t, s.run("book busy a at=2h"), "done")
	begins(t, s.run("book busy now"), "done")
	begins(t, s.run("book quiet a at=1h"), "done")
	begins(t, s.run("put quiet scope=busy"), "conflict: quota of bookings")
	begins(t, s.run("put busy scope=quiet"), "done")
	s.wantFills(t, nil, "busy bookings 0/1")
}

func TestTheQuotaOfTokensCountsValidOnes(t *testing.T) {
	s := twoTeams(t)
	s.limit(nil, quotas{access.QuotaTokens: 1})
	begins(t, s.createToken("a", "busy"), "done")
	begins(t, s.createToken("b", "busy"), "conflict: quota of tokens")
	s.now += 24 * time.Hour
	s.wantFills(t, nil, "busy tokens 0/1")
	begins(t, s.createToken("b", "busy"), "done")
}

func TestTheStateAssignsNoRunBeyondTheQuota(t *testing.T) {
	s := twoTeams(t)
	for _, line := range []string{
		"put b scope=busy", "put c scope=busy next=10s", "run busy", "assign 1 on=m1", "run b",
	} {
		s.run(line)
	}
	s.limit(nil, quotas{access.QuotaRuns: 1})
	s.wantFills(t, nil, "busy runs 1/1+1") // those from before the quota count too
	s.run("assign 2 on=m1")
	s.run("at 10s")
	s.run("fire c fires=10s next=20s on=m1")
	s.wantFills(t, nil, "busy runs 1/1+2")

	s.run("put b scope=quiet")
	s.run("put busy scope=quiet")
	s.wantFills(t, nil, "busy runs 1/1+1") // a waiting run moves with its job, and a running one stays
	s.limit(nil, nil)
	if lined, _ := s.state.Pending(); lined {
		t.Error("a run is still in line")
	}
}

func TestARestoreKeepsTheQuotas(t *testing.T) {
	now := twoTeams(t)
	now.limit(nil, quotas{access.QuotaJobs: 1, access.QuotaRuns: 0})
	saved := newScript()
	defer saved.state.Close()
	for _, line := range []string{
		"put a scope=busy",
		"put b scope=busy",
		"run a",
	} {
		saved.run(line)
	}
	saved.state.Adapt(Raised{Index: 100, Term: 1, Floor: epoch, Above: Counters{UID: 2}, Work: now.asReplaced()})
	saved.wantFills(t, nil, "busy jobs 2/1, busy runs 0/0+1")
	if err := saved.state.CheckInvariants(); err != nil {
		t.Errorf("version %d: %v", saved.state.Meta().Version, err)
	}
}

func TestAResourceOfAScopeIsOnlyForItsJobs(t *testing.T) {
	s := twoTeams(t)
	busy, quiet := s.writer("ci", "busy"), s.writer("cd", "quiet")
	put := func(author *orrerypb.Author, name, scope string) string {
		return s.send(author, writeNamed(
			options{},
			wire.FromResource(placement.Resource{Name: name, Scope: scope, Capacity: 1}),
			&orrerypb.WriteNamed{},
		))
	}
	begins(t, put(busy, "db", "busy"), "done")
	begins(t, put(busy, "all", ""), "forbidden")
	begins(t, put(quiet, "db", "quiet"), `conflict: resource "db": the name is taken`)
	begins(t, s.as(quiet, "put quiet scope=quiet uses=db:2"), "invalid: uses.db: the resource belongs to another scope")
	begins(t, s.as(busy, "put busy scope=busy uses=db:1"), "done")
	begins(t, s.run("put busy scope=quiet uses=db:1"), "invalid: uses.db")
	begins(t, put(nil, "db", "quiet"), `conflict: resource "db" is used outside scope quiet, by busy`)
	begins(t, s.as(quiet, "put quiet scope=quiet uses=gpu:1"), "done") // of members
	begins(t, put(busy, "gpu", "busy"), `conflict: resource "gpu" is used outside scope busy, by a job of scope quiet`)

	s.limit(nil, quotas{access.QuotaRuns: 3})
	ask := &orrerypb.Request_ResourceUse{ResourceUse: &orrerypb.ResourceUseRequest{Names: []string{"db", "scope:busy"}}}
	for author, sees := range map[*orrerypb.Author]bool{busy: true, quiet: false} {
		for _, use := range s.state.Answer(&orrerypb.Request{Author: author, Body: ask}).Resources {
			if (use.Capacity > 0) != sees {
				t.Errorf("%s gets %v", author.Who, use)
			}
		}
	}
}

func TestAFullTableIsReportedToThoseItAffects(t *testing.T) {
	s := twoTeams(t)
	busy, quiet := s.writer("ci", "busy"), s.writer("cd", "quiet")
	s.addTokens("busy", 8997)
	s.wantFills(t, nil, "")
	s.addTokens("busy", 1)
	s.within(func(tx *txn.Tx) {
		for range audit.MaxRows {
			tx.AuditLog().Add(&orrerypb.AuditRecord{Action: ActionRunJob, Scope: "busy"})
		}
	})
	s.wantFills(t, busy, "busy tokens 8999/10000, busy audit 100000/100000")
	s.wantFills(t, quiet, "")
	s.addTokens(access.AllScopes, 1000)
	s.wantFills(t, quiet, " tokens 10000/10000 exhausted")
}
