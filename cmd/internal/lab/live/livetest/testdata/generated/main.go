// This program uses a client that oapi-codegen has generated, as client.go. See TestAGeneratedClient_long.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
)

func main() {
	ctx := context.Background()
	c := must(NewClientWithResponses(os.Args[1], WithRequestEditorFn(func(_ context.Context, r *http.Request) error {
		r.Header.Set("Accept", "application/json, application/problem+json") // the types in the document; some generators send them by themselves
		return nil
	})))

	created := must(c.CreateJobWithResponse(ctx, nil, Job{
		Name: new("hello"), Command: new("echo hello $who"), Metadata: &map[string]string{"team": "a"}, Params: &map[string]Param{"who": {}},
	}))
	job := *created.JSON201
	fmt.Printf("created %s, version %d\n", *job.Name, *job.Version)
	must(c.CreateJobWithResponse(ctx, nil, Job{Name: new("other"), Command: new("true"), Schedule: new("@manually")}))

	job.Owner = new("ops")
	unchanged := &ReplaceJobParams{IfMatch: created.Headers201.ETag}
	job = *must(c.ReplaceJobWithResponse(ctx, "hello", unchanged, job)).JSON201
	fmt.Printf("edited: version %d, owner %s, command %s\n", *job.Version, *job.Owner, (*job.ExecutorConfig)["command"])
	stale := must(c.ReplaceJobWithResponse(ctx, "hello", unchanged, job)).ApplicationproblemJSON4XX
	fmt.Println("stale edit:", stale.Status, stale.Code)

	run := must(c.RunJobWithResponse(ctx, "hello", &RunJobParams{Wait: new("2m")}, RunJobJSONRequestBody{"who": "world"})).Headers200
	fmt.Println("execution", *run.XOrreryExecution, *run.XOrreryOutcome)
	x := must(c.GetExecutionWithResponse(ctx, "hello", *run.XOrreryExecution, nil)).JSON200
	fmt.Print(x.State, ": ", x.Output)

	list := must(c.ListJobsWithResponse(ctx, &ListJobsParams{Metadata: &map[string]string{"team": "a"}, Fields: new("name,recent")}))
	for _, j := range *list.JSON200 {
		fmt.Printf("%d job of team a: %s, with %d recent run\n", *list.Headers200.XTotalCount, *j.Name, len(*j.Recent))
	}

	missing := must(c.GetJobWithResponse(ctx, "nobody", nil)).ApplicationproblemJSON4XX
	fmt.Println(missing.Status, missing.Code)
	bad := must(c.CreateJobWithResponse(ctx, nil, Job{Name: new("bad"), Command: new("true"), Schedule: new("61 * * * *")})).ApplicationproblemJSON4XX
	fmt.Println(bad.Status, bad.Code, "in", *(*bad.Errors)[0].Field)
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
