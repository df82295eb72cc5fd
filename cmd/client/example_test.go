package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/client"
)

// The examples after the first use these.
var (
	ctx context.Context
	c   *client.Client
)

// Run the invoices of March once, however often this program is started.
func Example() {
	ctx := context.Background()
	c, err := client.New("https://orrery.example.com:8080", client.Options{Token: os.Getenv("ORRERY_TOKEN")})
	if err != nil {
		log.Fatal(err)
	}
	run, err := c.Run(ctx, "invoices", client.Key("2027-03"), client.Params(map[string]string{"month": "2027-03"}))
	if err != nil {
		log.Fatal(err)
	}
	if err := c.Follow(ctx, run, os.Stdout); err != nil {
		log.Fatal(err)
	}
	end, err := c.Wait(ctx, run)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(end.State, end.Results["total"])
}

func ExampleClient_PutJob() {
	_, err := c.PutJob(ctx, client.Job{
		Name: "backup", Schedule: "30 2 * * *", Timezone: "Europe/Berlin",
		Command: "backup --all", Timeout: client.Duration(2 * time.Hour), History: new(10),
	})
	if e, ok := errors.AsType[*client.Error](err); ok {
		for _, m := range e.Mistakes {
			fmt.Println(m.Field, m.Message)
		}
		log.Fatal(err)
	}
}

// Change one field without overwriting what others change at the same time.
func ExampleClient_PutJob_edit() {
	for {
		job, err := c.Job(ctx, "backup")
		if err == nil {
			job.Retries++
			_, err = c.PutJob(ctx, job)
		}
		if client.CodeOf(err) != client.Conflict {
			fmt.Println(err)
			return
		}
	}
}

func ExampleClient_Jobs() {
	for job, err := range c.Jobs(ctx, client.Query{Search: "backup", Status: "failed"}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(job.Name, job.LastError)
	}
}

// Any other route, with only the fields that you need.
func ExampleClient_Do() {
	var why struct{ Text string }
	if _, err := c.Do(ctx, client.Request{Path: "/v1/jobs/backup/why"}, &why); err != nil {
		log.Fatal(err)
	}
	fmt.Println(why.Text)
}

func ExampleCodeOf() {
	switch _, err := c.Run(ctx, "invoices"); client.CodeOf(err) {
	case "":
		fmt.Println("started")
	case client.Unknown:
		fmt.Println("perhaps started; with a Key it would be safe to try again")
	default:
		fmt.Println("not started:", err)
	}
}
