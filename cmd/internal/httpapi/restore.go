package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/plan"
	"github.com/orrery-scheduler/orrery/internal/check"
)

var restoreRoutes = []operation{{
	method:   "POST",
	path:     "/v1/restore",
	id:       "restoreJobs",
	summary:  "create or replace the jobs in an uploaded file",
	needs:    writeScope,
	common:   plainWrite,
	body:     bodyFile,
	response: typeOf[string](),
	handler:  plain(restoreJobs),
}}

// restoreJobs responds like Dkron: with a JSON string that contains a JSON array of one line per job.
func restoreJobs(c *call) error {
	client := c.client()
	k, err := client.Catalog()
	if err := cmp.Or(err, k.CheckWrites()); err != nil {
		return err
	}
	end, err := c.acquireList()
	if err != nil {
		return err
	}
	defer end()
	file, err := readFile(c)
	if err != nil {
		return err
	}
	report := &restoreReport{c: c}
	switch err := plan.Restore(client, k, plan.Text{Bytes: file}, report); {
	case err == nil:
	case errors.Is(err, gateway.ErrClientGone):
		return err
	case report.started:
		report.Failed("all others", err)
	default:
		return check.Invalidf("Unable to parse payload: %v", err)
	}
	return report.end()
}

// restoreReport is a [plan.Report]. It streams its lines, to show progress and to keep proxies from timing out.
type restoreReport struct {
	c       *call
	started bool
}

func (r *restoreReport) Written(job string, warnings []string) {
	if len(warnings) > 0 {
		job += " (" + strings.Join(warnings, "; ") + ")"
	}
	r.add("success create " + job)
}

func (r *restoreReport) Failed(job string, err error) {
	r.add("fail create " + job + ": " + err.Error())
}

func (r *restoreReport) add(line string) {
	element, _ := json.Marshal(line) // strings never fail
	within, _ := json.Marshal(string(element))
	before := ","
	if !r.started {
		r.started = true
		before = `"[`
		r.c.w.Header().Set("Content-Type", "application/json; charset=utf-8")
	}
	_, _ = io.WriteString(r.c.w, before+string(within[1:len(within)-1])) // fails only if the client disconnected
}

func (r *restoreReport) Flush() {
	r.c.extendDeadline(time.Minute)
	_ = http.NewResponseController(r.c.w).Flush()
}

func (r *restoreReport) end() error {
	if !r.started {
		return r.c.json(http.StatusOK, "[]")
	}
	_, _ = io.WriteString(r.c.w, `]"`)
	return nil
}

// readFile returns the upload in the form field file. Without it the status is 404, as in Dkron.
func readFile(c *call) ([]byte, error) {
	limit := c.api.opts.MaxRestore
	if c.r.ContentLength > limit {
		c.w.Header().Set("Connection", "close")
		return nil, bodyTooLarge(limit)
	}
	c.r.Body = http.MaxBytesReader(c.w.ResponseWriter, c.r.Body, limit)
	reader, err := c.r.MultipartReader()
	var part *multipart.Part
	for err == nil && (part == nil || part.FormName() != "file") {
		part, err = reader.NextPart()
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, err
	}
	if err != nil {
		return nil, check.Errorf(
			check.NotFound,
			"no file: expected multipart/form-data with a field file, which holds a JSON array of jobs (%v)",
			err,
		)
	}
	data, err := io.ReadAll(part)
	if err != nil {
		return nil, err
	}
	c.extendDeadline(listTimeout)
	if data, err = text.Decode(data); err != nil {
		return nil, check.Invalidf("Unable to parse payload: %v", err)
	}
	return data, nil
}
