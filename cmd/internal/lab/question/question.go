// Package question translates the requests of test clients into HTTP API requests, and the responses back. It uses
// neither sockets nor clocks: callers send a [Question] themselves and pass the response to [Question.Answer].
package question

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Question is an HTTP API request.
type Question struct {
	Method string
	Path   string      // with the query
	Header http.Header // without hop-by-hop headers
	Body   []byte      // JSON, or nil

	read func(r *orrerypb.Response, body []byte) error // parses a successful response
}

// anonymous prefixes the idempotency keys of clients without a token, to form request ids in the log.
const anonymous = "api/anonymous/"

// RequestID returns the request id in the log for a write sent with a key to an API without tokens.
func RequestID(key string) string { return anonymous + key }

// Admin is the name of a token of the configuration, for clusters that need one. AdminToken is that token.
const Admin, AdminToken = "lab", "orrery_only-for-simulated-clusters"

// admin is like anonymous, for clients that present AdminToken.
const admin = "api/" + Admin + "/"

// AdminRequestID is [RequestID] for a request that is to be sent with AdminToken.
func AdminRequestID(key string) string { return admin + key }

// newest is how many executions are searched for open ones. By default, a job keeps 20 that have ended.
const newest = 1000

// Of returns the API request for r. The request id of a write must come from [RequestID] or [AdminRequestID], or be
// empty. job is needed only for a cancel, whose request does not name the job of the execution or backfill.
//
// The error has code Invalid if the API has no equivalent of r.
func Of(r *orrerypb.Request, job string) (Question, error) {
	q, err := translate(r, job)
	if err != nil {
		return Question{}, err
	}
	if q.Header == nil {
		q.Header = http.Header{}
	}
	q.Header.Set("Accept", "application/json, "+problemType)
	if q.Body != nil {
		q.Header.Set("Content-Type", "application/json")
	}
	prefix := anonymous
	if strings.HasPrefix(r.GetRequestId(), admin) {
		prefix = admin
		q.Header.Set("Authorization", "Bearer "+AdminToken)
	}
	if q.Method == http.MethodGet {
		return q, nil
	}
	key, ok := strings.CutPrefix(r.GetRequestId(), prefix)
	switch {
	case ok:
		key, _, _ = strings.Cut(key, "/") // the API appends the rest itself
		q.Header.Set("Idempotency-Key", key)
	case key != "":
		return Question{}, check.Invalidf("request id %q: expected one that RequestID derives from a key", key)
	}
	if r.GetIssuedNs() != 0 {
		q.Header.Set("X-Orrery-Issued", wire.Time(r.GetIssuedNs()).Format(time.RFC3339Nano))
	}
	return q, nil
}

// translate returns the parts that depend on the kind of request.
func translate(r *orrerypb.Request, job string) (Question, error) {
	switch b := r.GetBody().(type) {
	case *orrerypb.Request_PutJob:
		return put(b.PutJob)
	case *orrerypb.Request_DeleteJob:
		return Question{
			Method: "DELETE",
			Path:   pathOf(b.DeleteJob.GetName()),
			Header: ifMatch(b.DeleteJob.GetCheckVersion()),
			read:   parseEmpty,
		}, nil
	case *orrerypb.Request_Toggle:
		if !b.Toggle.GetFlip() {
			return Question{}, unsupported("a toggle that sets")
		}
		return Question{
			Method: "POST",
			Path:   pathOf(b.Toggle.GetName()) + "/toggle",
			Header: ifMatch(b.Toggle.GetCheckVersion()),
			read:   parseWritten,
		}, nil
	case *orrerypb.Request_Run:
		return Question{Method: "POST", Path: pathOf(b.Run.GetName()) + "/run", read: parseEmpty}, nil
	case *orrerypb.Request_RunForDate:
		return post(
			pathOf(b.RunForDate.GetName())+"/run?date="+schedule.Date(b.RunForDate.GetDate()).String(),
			b.RunForDate.GetValues().GetPlain(),
		)
	case *orrerypb.Request_Book:
		return book(b.Book)
	case *orrerypb.Request_CancelBooking:
		return Question{
			Method: "DELETE",
			Path:   pathOf(b.CancelBooking.GetJob()) + "/bookings/" + url.PathEscape(b.CancelBooking.GetKey()),
			read:   parseEmpty,
		}, nil
	case *orrerypb.Request_Repair:
		if b.Repair.GetRedo() {
			path := fmt.Sprintf("/v1/executions/%d/redo?confirmed=true", b.Repair.GetExecution())
			return post(path, b.Repair.GetValues().GetPlain())
		}
		verb := map[bool]string{false: "retry", true: "done"}[b.Repair.GetDone()]
		return post(fmt.Sprintf("/v1/executions/%d/%s", b.Repair.GetExecution(), verb), b.Repair.GetResults())
	case *orrerypb.Request_Dismiss:
		if d := b.Dismiss; d.GetExecution() == 0 && d.GetDate() == 0 {
			return Question{Method: "POST", Path: pathOf(d.GetJob()) + "/dismiss", Body: []byte("{}"), read: parseEmpty}, nil
		}
	case *orrerypb.Request_Release:
		return post(fmt.Sprintf("/v1/executions/%d/release", b.Release.GetExecution()), nil)
	case *orrerypb.Request_WriteNamed:
		return writeNamed(b.WriteNamed)
	case *orrerypb.Request_WriteToken:
		if t := b.WriteToken.GetCreate(); t.GetWorker() { // it gets the default expiry
			body, err := encodeJSON(api.TokenRequest{
				Name:  t.Name,
				Role:  api.RoleWorker,
				Scope: t.Scope,
				Tags:  t.Tags,
				Hash:  hex.EncodeToString(t.Hash),
			})
			return Question{Method: "POST", Path: "/v1/tokens", Body: body, read: parseReadBack}, err
		}
	case *orrerypb.Request_WriteWorker:
		if name := b.WriteWorker.GetRemove(); name != "" {
			return Question{Method: "DELETE", Path: "/v1/members/" + url.PathEscape(name), read: parseReadBack}, nil
		}
	case *orrerypb.Request_StartBackfill:
		return startBackfill(b.StartBackfill)
	case *orrerypb.Request_ListBackfills:
		if l := b.ListBackfills; l.GetJob() != "" && l.GetId() == 0 {
			return Question{
				Method: "GET",
				Path:   pathOf(l.GetJob()) + "/backfill" + query(url.Values{}, l.GetConsistent()),
				read:   parseBackfill,
			}, nil
		}
	case *orrerypb.Request_CancelBackfill:
		if job != "" { // the API cancels the job's latest backfill
			return Question{
				Method: "DELETE",
				Path:   pathOf(job) + "/backfill?running=" + strconv.FormatBool(b.CancelBackfill.GetRunning()),
				read:   parseReadBack,
			}, nil
		}
	case *orrerypb.Request_ClearHistory:
		return Question{Method: "DELETE", Path: pathOf(b.ClearHistory.GetName()) + "/executions", read: parseEmpty}, nil
	case *orrerypb.Request_Cancel:
		if job == "" {
			return Question{}, unsupported("a cancel of the execution of an unknown job")
		}
		return Question{
			Method: "POST",
			Path:   fmt.Sprintf("%s/executions/%d/cancel", pathOf(job), b.Cancel.GetExecution()),
			read:   parseEmpty,
		}, nil
	case *orrerypb.Request_Pause:
		return Question{Method: "POST", Path: pathOfPause(b.Pause), read: parseEmpty}, nil
	case *orrerypb.Request_Config:
		body, err := encodeJSON(allSettings(api.FromConfig(wire.ToConfig(b.Config.GetConfig()))))
		return Question{Method: "PUT", Path: "/v1/cluster/config", Body: body, read: parseEmpty}, err
	case *orrerypb.Request_GetJob:
		return Question{
			Method: "GET",
			Path:   pathOf(b.GetJob.GetName()) + query(url.Values{}, b.GetJob.GetConsistent()),
			read:   parseJob,
		}, nil
	case *orrerypb.Request_ListJobs:
		return listJobs(b.ListJobs)
	case *orrerypb.Request_ListExecutions:
		return listExecutions(b.ListExecutions)
	}
	return Question{}, unsupported(fmt.Sprintf("%T", r.GetBody()))
}

// pathOfPause returns the path that pauses or resumes the schedule or job writes.
func pathOfPause(p *orrerypb.PauseRequest) string {
	switch {
	case p.GetWrites() && p.GetPaused():
		return "/v1/pause"
	case p.GetWrites():
		return "/v1/unpause"
	case p.GetPaused():
		return "/v1/schedule/pause"
	}
	return "/v1/schedule/resume"
}

func unsupported(what string) error { return check.Invalidf("%s has no form in the HTTP API", what) }

func pathOf(job string) string { return "/v1/jobs/" + url.PathEscape(job) }

// ifMatch returns a header that requires a version of the job; 0 accepts any.
func ifMatch(version uint64) http.Header {
	if version == 0 {
		return nil
	}
	return http.Header{"If-Match": {strconv.Quote(strconv.FormatUint(version, 10))}}
}

// query returns the query string of a read.
func query(values url.Values, consistent bool) string {
	if consistent {
		values.Set("consistent", "true")
	}
	if len(values) == 0 {
		return ""
	}
	return "?" + values.Encode()
}

func put(r *orrerypb.PutJobRequest) (Question, error) {
	if r.GetRunOnCreate() {
		return Question{}, unsupported("a job that is run only if it is new") // the API also runs existing jobs
	}
	body, err := encodeJSON(api.FromDomain(wire.ToJob(r.GetJob())))
	return Question{
		Method: "POST",
		Path:   "/v1/jobs",
		Header: ifMatch(r.GetCheckVersion()),
		Body:   body,
		read:   parseWritten,
	}, err
}

func listJobs(r *orrerypb.ListJobsRequest) (Question, error) {
	if !proto.Equal(r, &orrerypb.ListJobsRequest{
		Consistent: r.GetConsistent(),
		Start:      r.GetStart(),
		Limit:      r.GetLimit(),
	}) {
		return Question{}, unsupported("a filtered or reordered job list")
	}
	values := page(r.GetStart(), r.GetLimit())
	values.Set("_sort", "name")
	return Question{Method: "GET", Path: "/v1/jobs" + query(values, r.GetConsistent()), read: parseJobs}, nil
}

// listExecutions asks for executions, newest first. The API cannot list all open ones, so they are looked for among
// the newest.
func listExecutions(r *orrerypb.ListExecutionsRequest) (Question, error) {
	if !proto.Equal(r, &orrerypb.ListExecutionsRequest{
		Consistent: r.GetConsistent(),
		Job:        r.GetJob(),
		Open:       r.GetOpen(),
		Limit:      r.GetLimit(),
	}) {
		return Question{}, unsupported("a filtered or reordered execution list")
	}
	path, values := "/v1/executions", page(0, r.GetLimit())
	if r.GetJob() != "" {
		path = pathOf(r.GetJob()) + "/executions"
	}
	if r.GetOpen() {
		values = page(0, newest)
	}
	values.Set("output_size_limit", "0")
	return Question{
		Method: "GET", Path: path + query(values, r.GetConsistent()),
		read: func(response *orrerypb.Response, body []byte) error { return parseExecutions(response, body, r) },
	}, nil
}

// page returns the parameters for a part of a list; limit 0 is unlimited.
func page(start, limit uint64) url.Values {
	values := url.Values{}
	if start > 0 {
		values.Set("_start", strconv.FormatUint(start, 10))
	}
	if limit > 0 {
		values.Set("_end", strconv.FormatUint(start+limit, 10))
	}
	return values
}

const problemType = "application/problem+json"

// Answer translates a response. It returns an error if the response is not a valid API response; the outcome of the
// request is then unknown.
//
// Fields that the API does not expose, such as job UIDs, stay 0. The job in the answer may be newer than the version
// that the write created.
func (q Question) Answer(status int, header http.Header, body []byte) (*orrerypb.Response, error) {
	if status/100 != 2 {
		return parseError(status, header, body), nil
	}
	response := &orrerypb.Response{Answer: &orrerypb.Answer{}}
	number := func(name string) uint64 {
		n, _ := strconv.ParseUint(header.Get(name), 10, 64) // 0 if absent
		return n
	}
	response.Index = number("X-Orrery-Index")
	response.Answer.Index = response.Index
	response.Answer.Version = number("X-Orrery-Version")
	response.Answer.Execution = number("X-Orrery-Execution")
	response.Total = number("X-Total-Count")
	if err := q.read(response, body); err != nil {
		return nil, fmt.Errorf("%s %s: %w", q.Method, q.Path, err)
	}
	return response, nil
}

// parseError translates an unsuccessful response. It prefers the problem's code, because some statuses, kept from
// Dkron, are less precise.
func parseError(status int, header http.Header, body []byte) *orrerypb.Response {
	code, text := codeOf(status), strings.TrimSpace(string(body))
	var problem api.Problem
	if strings.HasPrefix(header.Get("Content-Type"), problemType) &&
		json.Unmarshal(body, &problem) == nil && problem.Code != "" {
		code, text = problem.Code, problem.Detail
	}
	return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(code), Text: text}}
}

func codeOf(status int) check.Code {
	switch status {
	case http.StatusBadRequest:
		return check.Invalid
	case http.StatusNotFound:
		return check.NotFound
	case http.StatusConflict, http.StatusPreconditionFailed:
		return check.Conflict
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		return check.Unavailable
	case http.StatusGatewayTimeout:
		return check.Unknown
	}
	return check.Internal
}

func encodeJSON(v any) ([]byte, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, check.Invalidf("encode the request: %v", err)
	}
	return text, nil
}

// parseEmpty parses the response to a write that has no content.
func parseEmpty(r *orrerypb.Response, _ []byte) error {
	r.Answer.Changed = true
	return nil
}

// parseWritten parses the response to a write that returns the job.
func parseWritten(r *orrerypb.Response, body []byte) error {
	r.Answer.Changed = true
	return json.Unmarshal(body, &api.Job{})
}

func parseJob(r *orrerypb.Response, body []byte) error {
	var job api.Job
	if err := json.Unmarshal(body, &job); err != nil {
		return err
	}
	r.Jobs = views([]api.Job{job})
	return nil
}

func parseJobs(r *orrerypb.Response, body []byte) error {
	var jobs []api.Job
	if err := json.Unmarshal(body, &jobs); err != nil {
		return err
	}
	r.Jobs = views(jobs)
	return nil
}

// views returns jobs as a read of the cluster would. Fields that the API does not expose are 0.
func views(jobs []api.Job) []*orrerypb.JobView {
	all := make([]*orrerypb.JobView, len(jobs))
	for i, j := range jobs {
		def, err := j.ToDomain(job.ClusterConfig{})
		if err != nil {
			def = job.Job{Name: j.Name, Description: "invalid job: " + err.Error()} // not written by our clients
		}
		all[i] = &orrerypb.JobView{
			Record: &orrerypb.JobRecord{Version: j.Version, Job: wire.FromJob(def)},
			State:  &orrerypb.JobState{Name: j.Name, Version: j.Version, Disabled: j.Disabled},
		}
	}
	return all
}

// parseExecutions parses a list in which the API has an entry for each slot. It keeps the job and the state of each
// execution.
func parseExecutions(r *orrerypb.Response, body []byte, asked *orrerypb.ListExecutionsRequest) error {
	var slots []api.Execution
	if err := json.Unmarshal(body, &slots); err != nil {
		return err
	}
	for _, slot := range slots {
		last := len(r.Executions) - 1
		if last < 0 || r.Executions[last].GetId() != uint64(slot.Group) {
			r.Executions = append(r.Executions, &orrerypb.ExecutionRecord{
				Id: uint64(slot.Group), JobName: slot.JobName, State: uint32(execution.StateClosed),
			})
			last++
		}
		var state execution.State
		record := r.Executions[last]
		if record.State == uint32(execution.StateClosed) && !slot.Closed() &&
			state.UnmarshalText([]byte(slot.State)) == nil {
			record.State = uint32(state)
		}
	}
	if asked.GetOpen() {
		r.Executions = slices.DeleteFunc(r.Executions, func(x *orrerypb.ExecutionRecord) bool {
			return x.State == uint32(execution.StateClosed)
		})
		r.Total = uint64(len(r.Executions))
	}
	if limit := asked.GetLimit(); limit > 0 && uint64(len(r.Executions)) > limit {
		r.Executions = r.Executions[:limit]
	}
	return nil
}

// allSettings names every setting, since the API keeps those that are left out, and the request replaces all.
func allSettings(cfg api.ClusterConfig) map[string]any {
	all := map[string]any{}
	for field, value := range reflect.ValueOf(cfg).Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		all[name] = nil
		if !value.IsZero() {
			all[name] = value.Interface()
		}
	}
	return all
}
