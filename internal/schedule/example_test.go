package schedule_test

import (
	"fmt"
	"log"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Preview a schedule across the start of DST, when 02:30 does not exist in Berlin.
func ExampleParse() {
	s, err := schedule.Parse(schedule.Spec{Text: "30 2 * * *", Zone: "Europe/Berlin"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(s.Describe())
	for _, o := range s.Preview(time.Date(2026, 3, 28, 0, 0, 0, 0, time.UTC), 3) {
		fmt.Printf("%s %q\n", o.Due.In(s.Zone()).Format("Jan 2 15:04 MST"), o.Touched)
	}
	// Output:
	// at 02:30, Europe/Berlin
	// Mar 28 02:30 CET ""
	// Mar 29 03:00 CEST "shifted"
	// Mar 30 02:30 CEST ""
}

// The error for a schedule in another scheduler's syntax contains the translation.
func ExampleParse_suggestion() {
	_, err := schedule.Parse(schedule.Spec{Text: "H/15 * * * *"})
	fmt.Println(check.CodeOf(err))
	fmt.Println(err)
	// Output:
	// invalid
	// schedule "H/15 * * * *": Jenkins' H is ~ here: write "~/15 * * * *"
}

func ExampleSchedule_Warnings() {
	s, err := schedule.Parse(schedule.Spec{Text: "*/45 * * * *"})
	if err != nil {
		log.Fatal(err)
	}
	for _, warning := range s.Warnings() {
		fmt.Println(warning)
	}
	// Output:
	// schedule "*/45 * * * *": minute */45 restarts each hour; for equal intervals, write "@every 45m"
}

// After an outage from 09:00 to 12:20, the default misfire policy catches up only the latest run.
func ExampleDecide() {
	j, config := job.Job{Name: "report", Schedule: "@hourly"}, job.ClusterConfig{}
	s, err := schedule.Parse(j.ScheduleSpec(config, time.Time{}))
	if err != nil {
		log.Fatal(err)
	}
	head := time.Date(2026, 5, 4, 9, 0, 0, 0, time.UTC)
	d := schedule.Decide(s, j.MisfirePolicy(config), head, head.Add(200*time.Minute))

	const clock = "15:04"
	fmt.Println("skip", d.Skipped.From.Format(clock), "to", d.Skipped.To.Format(clock), "as", d.Skipped.Reason)
	for _, fire := range d.Fires {
		fmt.Println("fire", fire.Due.Format(clock), "catch-up:", fire.CatchUp)
	}
	fmt.Println("next", d.Next.Format(clock))
	// Output:
	// skip 09:00 to 11:00 as misfire
	// fire 12:00 catch-up: true
	// next 13:00
}
