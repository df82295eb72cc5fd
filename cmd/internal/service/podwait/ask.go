package podwait

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// timeout bounds a round of questions: a person waits for it, and is told who has not answered.
const timeout = 2 * time.Second

// Peers asks members, including this one.
type Peers interface {
	// PodWaits returns a member's [Entries].
	PodWaits(ctx context.Context, member string, execution uint64) (Report, error)
}

// Claim is an entry as it has arrived. Its text is safe to print. Only [Causes] says whether it may be believed.
type Claim struct {
	Entry
	member    string
	admission uint64 // 0 unless that is a remote worker
	at        time.Time
}

// Offers reports whether a member offers the executor kubernetes, or did when it was last heard.
func Offers(m api.Member) bool {
	return slices.Contains(m.Executors, option.ExecutorKubernetes)
}

// Ask asks members for their [Entries], and returns them in the order of the members. silent has those without a valid
// answer.
func Ask(ctx context.Context, peers Peers, members []api.Member, execution uint64) (all []Claim, silent []string) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	claims := make([][]Claim, len(members))
	errs := gateway.InParallel(members, func(i int, m api.Member) error {
		report, err := peers.PodWaits(ctx, m.Name, execution)
		if err == nil {
			claims[i] = claimsOf(m, report)
		}
		return err
	})
	for i, err := range errs {
		if err != nil {
			silent = append(silent, members[i].Name)
		}
	}
	return slices.Concat(claims...), silent
}

func claimsOf(m api.Member, report Report) (all []Claim) {
	for _, e := range report {
		if e == nil {
			break
		}
		claim := Claim{Entry: *e, member: m.Name, admission: m.Remote.ToDomain().Admission, at: time.Now()}
		claim.Text = api.PlainClause(e.Text)
		if claim.Text != "" {
			all = append(all, claim)
		}
	}
	return all
}

// Cause is one reason why pods of an execution wait.
type Cause struct {
	Text    string
	Since   time.Time // of the longest wait
	Slots   []int     // sorted
	Members []string  // that report it, sorted
}

// Causes returns the claims that are about running attempts of their own members, merged by text, and those with the
// most slots first. r must have its slots. Whoever may read r may read the result.
func Causes(r *orrerypb.ExecutionRecord, claims []Claim) (all []*Cause) {
	running := map[execution.Fence]int{}
	for i, s := range r.GetSlots() {
		if a := Running(s); a != nil {
			running[execution.Fence(a.GetFence())] = i
		}
	}
	byText := map[string]*Cause{}
	for _, claim := range claims {
		for _, fence := range claim.Fences {
			slot, runs := running[fence]
			if !runs {
				continue
			}
			a := Running(r.GetSlots()[slot])
			if a.GetMember() != claim.member || a.GetAdmission() != claim.admission {
				continue
			}
			delete(running, fence) // it counts once
			if byText[claim.Text] == nil {
				byText[claim.Text] = &Cause{Text: claim.Text, Since: claim.at}
				all = append(all, byText[claim.Text])
			}
			byText[claim.Text].add(slot, a, claim)
		}
	}
	for _, c := range all {
		slices.Sort(c.Slots)
		slices.Sort(c.Members)
		c.Members = slices.Compact(c.Members)
	}
	slices.SortStableFunc(all, func(a, b *Cause) int { return cmp.Compare(len(b.Slots), len(a.Slots)) })
	return all
}

// add adds an attempt, which cannot have waited for longer than it exists.
func (c *Cause) add(slot int, a *orrerypb.AttemptRecord, claim Claim) {
	c.Slots = append(c.Slots, slot)
	c.Members = append(c.Members, claim.member)
	waited := min(max(claim.Waited, 0), claim.at.Sub(wire.Time(a.GetAssignedNs())))
	if since := claim.at.Add(-waited); since.Before(c.Since) {
		c.Since = since
	}
}

// Running returns the running attempt of a slot, or nil.
func Running(s *orrerypb.SlotRecord) *orrerypb.AttemptRecord {
	all := s.GetAttempts()
	if execution.State(s.GetState()) != execution.StateRunning || len(all) == 0 {
		return nil
	}
	return all[len(all)-1]
}

// Of asks those alive members that run an execution, and returns its [Causes]. silent is as for [Ask].
func Of(c *gateway.Client, peers Peers, r *orrerypb.ExecutionRecord) (causes []*Cause, silent []string) {
	runs := map[string]bool{}
	for _, s := range r.GetSlots() {
		runs[Running(s).GetMember()] = true
	}
	members := slices.DeleteFunc(c.Members(), func(m api.Member) bool {
		return !runs[m.Name] || m.Status != api.MemberAlive
	})
	claims, silent := Ask(c.Context(), peers, members, r.GetId())
	return Causes(r, claims), silent
}
