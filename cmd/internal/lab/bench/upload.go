//go:build linux

package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"
)

// The limits of the API for files of jobs.
const (
	jobsInFile     = 250_000
	filesPerMember = 2
)

// upload writes the jobs from..to-1 to a started cluster that has the earlier ones. It sends as many files at once as
// the servers accept, because each upload begins by reading the existing jobs.
func (c *cluster) upload(ctx context.Context, from, to int, job func(i int) jobJSON) error {
	if from == to {
		return nil
	}
	senders := filesPerMember * len(c.live.Servers())
	each := min(jobsInFile, (to-from+senders-1)/senders)
	all, sending := errgroup.WithContext(ctx)
	for sender := range senders {
		all.Go(func() (err error) {
			for first := from + sender*each; first < to && err == nil; first += senders * each {
				err = c.uploadFile(sending, c.url(sender), first, min(first+each, to), job)
			}
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	return c.expectJobs(ctx, to)
}

// failedPhrase begins the line about a job that an upload has not written.
const failedPhrase = "fail create "

func (c *cluster) uploadFile(ctx context.Context, member string, from, to int, job func(i int) jobJSON) error {
	var body, report bytes.Buffer
	form := multipart.NewWriter(&body)
	file, _ := form.CreateFormFile("file", "jobs.json") // writes to a buffer cannot fail
	for i, before := from, "["; i < to; i, before = i+1, "," {
		j := job(i)
		j["name"] = jobName(i)
		text, err := json.Marshal(j)
		if err != nil {
			return err
		}
		fmt.Fprintf(file, "%s%s", before, text)
	}
	fmt.Fprint(file, "]")
	err := errors.Join(form.Close(), c.transfer(
		ctx, "POST", member+"/v1/restore", header("Content-Type", form.FormDataContentType()), &body, &report,
	))
	if err != nil {
		return err
	}
	if _, failure, found := strings.Cut(report.String(), failedPhrase); found {
		return fmt.Errorf("upload job %.200s", failure)
	}
	return nil
}

// countJobs returns the number of jobs, according to the leader.
func (c *cluster) countJobs(ctx context.Context) (int, error) {
	response, err := c.send(ctx, "GET", c.url(0)+"/v1/jobs?_start=0&_end=1&consistent=true", nil)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("count the jobs: %s", response.Status)
	}
	return strconv.Atoi(response.Header.Get("X-Total-Count"))
}

func (c *cluster) expectJobs(ctx context.Context, want int) error {
	return poll(ctx, func(ctx context.Context) error {
		n, err := c.countJobs(ctx)
		if err == nil && n != want {
			err = fmt.Errorf("the cluster has %d jobs, expected %d", n, want)
		}
		return err
	})
}

func header(key, value string) http.Header { return http.Header{key: {value}} }

// transfer sends a request whose body and answer need not be JSON. extra and body may be nil.
func (c *cluster) transfer(
	ctx context.Context, method, url string, extra http.Header, body io.Reader, answer io.Writer,
) error {
	request, err := c.request(ctx, method, url, body)
	if err != nil {
		return err
	}
	maps.Copy(request.Header, extra)
	response, err := c.bench.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		why, _ := io.ReadAll(io.LimitReader(response.Body, 200)) // the status is enough
		return fmt.Errorf("%s %s: %s: %q", method, request.URL.Path, response.Status, why)
	}
	_, err = io.Copy(answer, response.Body)
	return err
}
