package cronjob

import (
	"testing"

	"github.com/robfig/cron/v3"

	"github.com/orrery-scheduler/orrery/internal/heavytest"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Kubernetes computes due times with robfig/cron.
func TestDueTimesAreThoseOfKubernetes_heavy(t *testing.T) {
	heavytest.Only(t)
	schedules := append([]string{"? 2 ? ? 0", "0, 1,,2 * jan-Nov SUN", "*/90 1-3 * * *"}, descriptors...)
	for _, clock := range []string{"30 2", "15 1,2", "5/40 */2"} {
		for _, days := range []string{"*", "?", "*/1", "*/2", "?/3", "25-31", "5,*", "*/10,4"} {
			for _, weekdays := range []string{"*", "*/1", "*/2", "0", "1/2", "mon-fri"} {
				schedules = append(schedules, clock+" "+days+" * "+weekdays)
			}
		}
	}
	for _, zone := range []string{"UTC", "Europe/Berlin", "America/New_York"} {
		for _, text := range schedules {
			theirs, err := cron.ParseStandard("TZ=" + zone + " " + text)
			if err != nil {
				t.Fatal(err)
			}
			result, err := convert(t, example{schedule: text, cron: "timeZone: " + zone}.manifest())
			if err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			j, _ := result.Job.ToDomain(job.ClusterConfig{})
			ours, err := schedule.Parse(j.ScheduleSpec(job.ClusterConfig{}, target.Now))
			if err != nil {
				t.Fatal(err)
			}
			for at := target.Now; at.Year() == target.Now.Year(); at = ours.Next(at) {
				if got, want := ours.Next(at), theirs.Next(at); !got.Equal(want) {
					t.Fatalf("%q in %s, as %q: due at %v, want %v", text, zone, j.Schedule, got, want)
				}
			}
		}
	}
}
