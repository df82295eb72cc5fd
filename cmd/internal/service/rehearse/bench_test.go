package rehearse

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
)

// crowd is a cluster with so many jobs, of which most run daily or hourly and some each minute:
// 153 runs of a job on the average day.
func crowd(jobs int) Rehearsal {
	chance := rand.New(rand.NewPCG(1, uint64(jobs)))
	from := time.Date(2026, time.March, 3, 0, 0, 0, 0, time.UTC)
	r := Rehearsal{From: from, To: from.Add(24 * time.Hour), Late: time.Minute}
	for i := range max(3, jobs/50) {
		r.Members = append(r.Members, Member{Name: fmt.Sprintf("m%d", i+1), Slots: 16, Server: i < 3})
	}
	for i := range jobs {
		j := Job{
			Job:   job.Job{Name: fmt.Sprintf("job-%d", i), Executor: "shell"},
			Takes: time.Duration(1+chance.IntN(40)) * time.Second,
		}
		switch i % 12 {
		case 0:
			j.Schedule = "0 * * * * *"
		case 1, 2, 3:
			j.Schedule = fmt.Sprintf("0 %d-59/15 * * * *", chance.IntN(15))
		case 4, 5, 6, 7:
			j.Schedule = fmt.Sprintf("0 %d * * * *", chance.IntN(60))
		default:
			j.Schedule = fmt.Sprintf("0 %d %d * * *", chance.IntN(60), chance.IntN(24))
		}
		r.Jobs = append(r.Jobs, j)
	}
	return r
}

func BenchmarkDay(b *testing.B) {
	for _, jobs := range []int{100, 1000, 10_000} {
		b.Run(fmt.Sprint(jobs), func(b *testing.B) {
			r := crowd(jobs)
			for b.Loop() {
				report, err := r.Run(1, nil)
				if err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(float64(report.Runs), "runs")
				b.ReportMetric(float64(report.Late+report.Missed+report.Skipped), "troubled")
			}
		})
	}
}
