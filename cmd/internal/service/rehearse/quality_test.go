package rehearse

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// TestHowGoodAForecastIs simulates three hours of a busy cluster with varying durations, and forecasts
// the third hour from the state at its start. docs/jobs/rehearsal.md shows the table that -v prints.
func TestHowGoodAForecastIs(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	const known, lasts = 2 * time.Hour, 3 * time.Hour
	text := "members 1 server, 2 agents\nslots m1, m2, m3 3\nlasts 4h\n"
	chance := rand.New(rand.NewPCG(1, 1))
	for i := range 24 {
		takes := []int{10, 20, 40, 60, 120}[chance.IntN(5)]
		text += fmt.Sprintf("job j%02d cron \"0 */%d * * * *\" takes %ds..%ds overlap %s history 1000\n",
			i, []int{5, 5, 10, 15, 30}[chance.IntN(5)], takes, 2*takes,
			[]string{"allow", "allow", "skip"}[chance.IntN(3)])
	}
	s, err := scenario.Parse("crowd", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	whole, err := sim.Open(s, 1, sim.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer whole.Close()
	whole.Pass(known)
	from := whole.History().Start.Add(known)
	r := Rehearsal{From: from, To: from.Add(lasts - known), Late: time.Minute}
	for _, m := range s.Members.Names() {
		r.Members = append(r.Members, Member{Name: m, Server: m == "m1", Slots: 3})
	}
	for _, view := range whole.Read(&orrerypb.Request{
		Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}},
	}).GetJobs() {
		j := JobOf(view)
		j.Job = wire.ToJob(view.GetRecord().GetJob())
		r.Jobs = append(r.Jobs, j)
	}
	whole.Pass(lasts - known + 10*time.Minute)
	history := whole.Read(&orrerypb.Request{
		Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{}},
	}).GetExecutions()
	score, _, err := r.Score(HistoryOf(history).Past, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	table := fmt.Sprintf("\n%s\n\n%-10s %5s %12s %6s %6s %15s\nas it was  %5d\n",
		score.Sentence, "", "LATE", "HALF OFF BY", "90 %", "99 %", "DELAY OF A JOB", score.Was.Late)
	for i, row := range []Tally{score.Forecast, score.Baseline} {
		name := []string{"forecast", "no delay"}[i]
		table += fmt.Sprintf("%-10s %5d %11.1fs %5.1fs %5.1fs %14.1fs\n",
			name, row.Late, row.Error.P50.Seconds(), row.Error.P90.Seconds(),
			row.Error.P99.Seconds(), row.Delay.Seconds())
	}
	t.Log(table)
	f, none := score.Forecast, score.Baseline
	if 3*f.Delay > none.Delay || 2*f.Error.P90 > none.Error.P90 || 4*score.Named < 3*score.Troubled {
		t.Error("the forecast is hardly better than none")
	}
}
