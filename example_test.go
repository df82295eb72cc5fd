package orrery_test

import (
	"fmt"
	"log"
	"time"

	"github.com/orrery-scheduler/orrery"
)

// Preview a schedule across the start of DST, when 02:30 does not exist in Berlin.
func ExampleParseSchedule() {
	s, err := orrery.ParseSchedule(orrery.ScheduleSpec{Text: "30 2 * * *", Zone: "Europe/Berlin"})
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
func ExampleParseSchedule_suggestion() {
	_, err := orrery.ParseSchedule(orrery.ScheduleSpec{Text: "H/15 * * * *"})
	fmt.Println(orrery.CodeOf(err))
	fmt.Println(err)
	// Output:
	// invalid
	// schedule "H/15 * * * *": Jenkins' H is ~ here: write "~/15 * * * *"
}

func ExampleSchedule_Warnings() {
	s, err := orrery.ParseSchedule(orrery.ScheduleSpec{Text: "*/45 * * * *"})
	if err != nil {
		log.Fatal(err)
	}
	for _, warning := range s.Warnings() {
		fmt.Println(warning)
	}
	// Output:
	// schedule "*/45 * * * *": minute */45 restarts each hour; for equal intervals, write "@every 45m"
}

// Lint a job without a cluster, for example in CI.
func ExampleJob_Problems() {
	job := orrery.Job{
		Name:           "backup",
		Schedule:       "@daily",
		Timezone:       "Europe/Berln",
		Executor:       orrery.ExecutorShell,
		ExecutorConfig: map[string]string{"cmd": "backup.sh"},
	}
	for _, err := range append(job.Problems(orrery.ClusterConfig{}), job.OptionProblems()...) {
		fmt.Println(err)
	}
	// Output:
	// timezone: unknown time zone "Europe/Berln": expected an IANA name such as Europe/Berlin
	// executor_config: "cmd": shell has no such option; did you mean command?
}

// After an outage from 09:00 to 12:20, the default misfire policy catches up only the latest run.
func ExampleDecide() {
	job, config := orrery.Job{Name: "report", Schedule: "@hourly"}, orrery.ClusterConfig{}
	s, err := orrery.ParseSchedule(job.ScheduleSpec(config, time.Time{}))
	if err != nil {
		log.Fatal(err)
	}
	head := time.Date(2026, 5, 4, 9, 0, 0, 0, time.UTC)
	d := orrery.Decide(s, job.MisfirePolicy(config), head, head.Add(200*time.Minute))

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

// Choose picks the least busy matching member, and Shortfall explains why there is none.
func ExamplePlacement_Choose() {
	members := []orrery.Candidate{
		{Member: "web1", Tags: map[string]string{"role": "web"}, Running: 3},
		{Member: "web2", Tags: map[string]string{"role": "web"}, Running: 1},
		{Member: "db1", Tags: map[string]string{"role": "db"}, Running: 2, Slots: 2},
	}
	fmt.Println(orrery.Placement{Tags: map[string]string{"role": "web"}}.Choose(members, 1))
	fmt.Println(orrery.Placement{Tags: map[string]string{"role": "db"}}.Shortfall(members))
	// Output:
	// [web2]
	// no free slot on db1
}

func ExampleJob_Redacted() {
	job := orrery.Job{ExecutorConfig: map[string]string{"command": "pg_dump postgres://app:hunter2@db/shop"}}
	fmt.Println(job.Redacted().ExecutorConfig["command"])
	// Output:
	// pg_dump postgres://[redacted]@db/shop
}
