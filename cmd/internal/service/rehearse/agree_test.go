package rehearse

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/heavytest"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// TestItAgreesWithTheSimulator runs busy half hours twice: here, and in the full simulator, where
// logs, disks, networks and processes take time. Each run starts in both within a few seconds, or in
// neither.
func TestItAgreesWithTheSimulator(t *testing.T) {
	const lasts = 35 * time.Minute
	runs := 0
	for seed := range uint64(4) {
		chance := rand.New(rand.NewPCG(seed, 1))
		agents := chance.IntN(3)
		text := fmt.Sprintf("members 1 server, %d agents\nslots any %d\nlasts 1h\n", agents, 1+chance.IntN(2))
		if agents == 0 {
			text = strings.Replace(text, ", 0 agents", "", 1)
		}
		text = strings.Replace(text, "any", strings.Join([]string{"m1", "m2", "m3"}[:agents+1], ", "), 1)
		takes := map[string]time.Duration{}
		for i := range 3 + chance.IntN(6) {
			name := fmt.Sprintf("j%d", i)
			takes[name] = time.Duration([]int{7, 13, 22, 47, 71, 101, 163}[chance.IntN(7)]) * time.Second
			text += fmt.Sprintf("job %s cron %q takes %s overlap %s\n", name,
				[]string{"0 * * * * *", "0 */3 * * * *", "20 */5 * * * *"}[chance.IntN(3)], takes[name],
				[]string{"allow", "skip", "queue"}[chance.IntN(3)])
		}
		s, err := scenario.Parse("crowd", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		whole, err := sim.Open(s, seed, sim.Options{})
		if err != nil {
			t.Fatal(err)
		}
		whole.Pass(lasts)
		start := whole.History().Start
		// Both must start at the same time.
		r := Rehearsal{From: start.Add(minLead), To: start.Add(lasts - 10*time.Minute), Late: time.Minute}
		for _, m := range s.Members.Names() {
			r.Members = append(r.Members, Member{Name: m, Server: m == "m1", Slots: s.Slots[0].N})
		}
		for _, view := range whole.Read(&orrerypb.Request{
			Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}},
		}).GetJobs() {
			j := wire.ToJob(view.GetRecord().GetJob())
			r.Jobs = append(r.Jobs, Job{Job: j, Takes: takes[j.Name]})
		}
		_, fates := rehearsed(t, r, seed)
		began := map[string][]time.Duration{}
		for _, f := range fates {
			if !f.Started.IsZero() {
				began[f.Job] = append(began[f.Job], f.Started.Sub(start))
			}
		}
		there := map[string][]time.Duration{}
		for _, p := range whole.History().Processes {
			there[p.Job] = append(there[p.Job], p.Started)
		}
		for name, times := range began {
			for _, at := range times {
				runs++
				if !near(there[name], at, 5*time.Second) {
					t.Errorf("seed %d: %s started at %v in the rehearsal, and not in the simulator\n%s",
						seed, name, at, text)
				}
			}
		}
		whole.Finish()
	}
	if runs < 100 {
		t.Errorf("only %d runs were compared", runs)
	}
}

func near(times []time.Duration, at, within time.Duration) bool {
	for _, t := range times {
		if (t - at).Abs() < within {
			return true
		}
	}
	return false
}

// TestFaultsAgreeWithTheSimulator_heavy injects the same faults into both. They catch up in a different
// order, so starts only agree to half a minute.
func TestFaultsAgreeWithTheSimulator_heavy(t *testing.T) {
	heavytest.Only(t)
	const lasts, strikes, takes = 30 * time.Minute, 15*time.Minute + 10*time.Second, 7 * time.Second
	for _, fault := range []Fault{
		{Kind: PowerLoss, Member: "m4", For: 5 * time.Minute},
		{Kind: Partition, Member: "m4", For: 5 * time.Minute},
		{Kind: Pause, Member: "m4", For: 5 * time.Minute},
		{Kind: Crash, Member: "m4", For: 20 * time.Second},
		{Kind: Leave, Member: "m4", For: 5 * time.Minute},
		{Kind: Crash, Member: "leader", For: time.Minute},
		{Kind: Partition, Member: "leader", For: 5 * time.Minute},
	} {
		t.Run(fmt.Sprint(fault.Kind, " ", fault.Member), func(t *testing.T) {
			cut := ""
			if fault.Kind == Partition {
				cut = "| rest"
			}
			text := fmt.Sprintf("members 3 servers, 1 agent\nslots m4 1\ntag m4 role=web\nlasts 1h\njob a cron \"0 * * * * *\" takes %s on role=web\njob b cron \"5 * * * * *\" takes %s on role=web\nat %s %s %s %s for %s\n",
				takes, takes, strikes, fault.Kind, fault.Member, cut, fault.For)
			s, err := scenario.Parse("fault", []byte(text))
			if err != nil {
				t.Fatal(err)
			}
			whole, err := sim.Open(s, 1, sim.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer whole.Finish()
			whole.Pass(lasts)
			start := whole.History().Start
			fault.At = start.Add(strikes)
			r := Rehearsal{
				From:   start.Add(minLead),
				To:     start.Add(lasts - 5*time.Minute),
				Late:   time.Minute,
				Faults: []Fault{fault},
			}
			for i, m := range s.Members.Names() {
				member := Member{Name: m, Server: i < 3}
				if i >= 3 {
					member.Slots = 1
					member.Tags = map[string]string{"role": "web"}
				}
				r.Members = append(r.Members, member)
			}
			for _, view := range whole.Read(&orrerypb.Request{
				Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}},
			}).GetJobs() {
				r.Jobs = append(r.Jobs, Job{Job: wire.ToJob(view.GetRecord().GetJob()), Takes: takes})
			}
			_, fates := rehearsed(t, r, 1)
			here, there := map[string][]time.Duration{}, map[string][]time.Duration{}
			for _, f := range fates {
				if !f.Started.IsZero() {
					here[f.Job] = append(here[f.Job], f.Started.Sub(start))
				}
			}
			for _, p := range whole.History().Processes {
				if p.Started >= minLead && p.Started < lasts-5*time.Minute {
					there[p.Job] = append(there[p.Job], p.Started)
				}
			}
			for _, job := range []string{"a", "b"} {
				for _, at := range here[job] {
					if at < lasts-5*time.Minute && !near(there[job], at, time.Minute/2) {
						t.Errorf("%s started at %v in the rehearsal, and not in the simulator", job, at)
					}
				}
				for _, at := range there[job] {
					if !near(here[job], at, time.Minute/2) {
						t.Errorf("%s started at %v in the simulator, and not in the rehearsal", job, at)
					}
				}
			}
			if len(there["a"]) < 5 {
				t.Errorf("only %d runs were compared", len(there["a"]))
			}
		})
	}
}
