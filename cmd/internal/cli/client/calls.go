package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// JobQuery selects jobs. The zero value selects all.
type JobQuery struct {
	Text     string // in the name or the display name
	Search   string // in these, the owner or the command, ignoring case
	Status   string // such as succeeded or failed
	Disabled string // true or false
	Labels   map[string]string
	Metadata map[string]string // all must match
	Scope    string
	Sort     string
	Desc     bool
}

func (q JobQuery) values() url.Values {
	v := url.Values{}
	set(v, "q", q.Text)
	set(v, "search", q.Search)
	set(v, "status", strings.ReplaceAll(q.Status, "succeeded", "success")) // Dkron's word
	set(v, "disabled", q.Disabled)
	set(v, "_sort", q.Sort)
	if q.Desc {
		v.Set("_order", "DESC")
	}
	for key, value := range q.Labels {
		v.Set("labels["+key+"]", value)
	}
	for key, value := range q.Metadata {
		v.Set("metadata["+key+"]", value)
	}
	set(v, "metadata["+api.ScopeKey+"]", q.Scope)
	return v
}

func set(v url.Values, name, value string) {
	if value != "" {
		v.Set(name, value)
	}
}

// query returns a query with one parameter, or with none if the value is "".
func query(name, value string) url.Values {
	v := url.Values{}
	set(v, name, value)
	return v
}

// flag returns a query with one boolean parameter, or with none if it is false.
func flag(name string, on bool) url.Values {
	if !on {
		return nil
	}
	return query(name, "true")
}

func setFrom(v url.Values, from time.Time) {
	if !from.IsZero() {
		v.Set("from", from.UTC().Format(time.RFC3339Nano))
	}
}

// Jobs lists the jobs that match a query.
func (c *Client) Jobs(ctx context.Context, q JobQuery) (jobs []api.Job, err error) {
	q.Scope = cmp.Or(q.Scope, c.scope)
	return jobs, c.get(ctx, "/v1/jobs", q.values(), &jobs)
}

// Job reads one job.
func (c *Client) Job(ctx context.Context, name string) (job api.Job, err error) {
	return job, c.get(ctx, jobPath(name), nil, &job)
}

func jobPath(name string, below ...string) string {
	p := "/v1/jobs/" + url.PathEscape(name)
	for _, part := range below {
		p += "/" + url.PathEscape(part)
	}
	return p
}

// Versions returns the versions of a job, latest first.
func (c *Client) Versions(ctx context.Context, name string) (versions []api.Version, err error) {
	return versions, c.get(ctx, jobPath(name, "versions"), nil, &versions)
}

// DeleteJob deletes a job and returns it.
func (c *Client) DeleteJob(ctx context.Context, name string) (job api.Job, err error) {
	return job, c.do(ctx, http.MethodDelete, jobPath(name), nil, &job)
}

// Toggle enables a disabled job and disables an enabled one.
func (c *Client) Toggle(ctx context.Context, name string) (job api.Job, err error) {
	return job, c.do(ctx, http.MethodPost, jobPath(name, "toggle"), nil, &job)
}

// SetEnabled enables or disables a job. It does nothing if the job already has that state.
func (c *Client) SetEnabled(ctx context.Context, name string, enabled bool) (job api.Job, err error) {
	verb := "disable"
	if enabled {
		verb = "enable"
	}
	return job, c.do(ctx, http.MethodPost, jobPath(name, verb), nil, &job)
}

// RerunEarly repeats the runs of a job that came before their due times.
func (c *Client) RerunEarly(ctx context.Context, name string) (rerun api.Rerun, err error) {
	return rerun, c.do(ctx, http.MethodPost, jobPath(name, "rerun-early"), nil, &rerun)
}

// Run starts an execution and returns its ID.
func (c *Client) Run(ctx context.Context, name string) (execution string, err error) {
	return c.RunWith(ctx, name, "", nil, Wish{})
}

// RunWith is Run for a date such as 2027-05-06, with values for the job's parameters. The date "" is today.
func (c *Client) RunWith(
	ctx context.Context, name, date string, values map[string]string, wish Wish,
) (execution string, err error) {
	run, err := c.public.Run(ctx, name, wish.runOptions(public.Date(date), public.Params(values))...)
	return run.ID, c.convert(err)
}

// Next returns the next due times of a job.
func (c *Client) Next(ctx context.Context, name string, count int) (due []api.Occurrence, err error) {
	return due, c.get(ctx, jobPath(name, "next"), url.Values{"count": {strconv.Itoa(count)}}, &due)
}

// Plan returns the changes that applying a declaration would make.
func (c *Client) Plan(ctx context.Context, d api.Declaration) (plan api.Plan, err error) {
	return plan, c.do(ctx, http.MethodPost, "/v1/jobs:plan", d, &plan)
}

// Apply makes the changes that a declaration requires.
func (c *Client) Apply(ctx context.Context, d api.Declaration) (plan api.Plan, err error) {
	return plan, c.do(ctx, http.MethodPost, "/v1/jobs:apply", d, &plan)
}

// ExecutionQuery selects executions. The zero value selects all, newest first.
type ExecutionQuery struct {
	Job     string
	Jobs    string    // instead of Job: a pattern for present and former names, also of deleted jobs
	State   string    // one or more, comma-separated
	Cause   string    // same
	Member  string    // with an attempt on this member
	Reason  string    // one or more, comma-separated
	Search  string    // text in a value, the booking's key, or who started it
	From    time.Time // earliest creation
	To      time.Time // created before this
	Limit   int       // 0: all
	NoSkips bool      // without skipped executions

	NoArchive bool // only what the state has

	Items bool   // each item of an execution instead of the whole; Limit then counts executions
	Item  string // only the items of this name

	Date, Key, By string // as in [api.ExecutionFilter], like Params
	Params        map[string]string
}

// Executions lists executions, newest first.
func (c *Client) Executions(ctx context.Context, q ExecutionQuery) ([]api.Execution, error) {
	list, err := c.ListExecutions(ctx, q)
	return list.Executions, err
}

// maxItemsListed ends a list with [ExecutionQuery.Items] early: it takes some hundred MB.
const maxItemsListed = 100_000

// slowPage is how long a page takes before the user is notified of the progress. One from the archive may take 10 s.
const slowPage = 5 * time.Second

// ListExecutions is like [Client.Executions], and also says whether there are more, and since when the
// list is complete.
func (c *Client) ListExecutions(ctx context.Context, q ExecutionQuery) (api.ExecutionList, error) {
	list, err := c.History(ctx, q)
	return list.ExecutionList, err
}

// History is a list of executions with the warnings about what it lacks. [Config.Notice] has received them too.
type History struct {
	api.ExecutionList
	Warnings []string
}

// Warn adds the warnings that the list does not have yet.
func (h *History) Warn(texts ...string) {
	for _, text := range texts {
		if !slices.Contains(h.Warnings, text) {
			h.Warnings = append(h.Warnings, text)
		}
	}
}

// warningsOf returns the texts of a response's warnings.
func warningsOf(h http.Header) (texts []string) {
	for _, value := range h.Values("Warning") {
		text, _ := strconv.Unquote(value[max(0, strings.IndexByte(value, '"')):])
		texts = append(texts, cmp.Or(text, value))
	}
	return texts
}

// History is like [Client.ListExecutions], and also returns the warnings.
func (c *Client) History(ctx context.Context, q ExecutionQuery) (list History, err error) {
	const atOnce = 1000
	path, v := q.values()
	found := func() int {
		if q.Items {
			return api.CountExecutions(list.Executions)
		}
		return len(list.Executions)
	}
	for {
		limit := atOnce
		if q.Limit > 0 {
			limit = min(limit, q.Limit-found())
		}
		v.Set("limit", strconv.Itoa(limit))
		var page []api.Execution
		began := time.Now()
		header, err := c.roundTrip(ctx, public.Request{Path: path, Query: v}, &page)
		list.Warn(warningsOf(header)...)
		list.Gaps = append(list.Gaps, api.ParseGaps(header.Get("X-Orrery-Gaps"))...)
		list.Executions = append(list.Executions, page...)
		list.More, _ = strconv.ParseUint(header.Get("X-Orrery-More"), 10, 64) // absent is 0, as in the following
		since, _ := time.Parse(time.RFC3339Nano, header.Get("X-Orrery-Complete-Since"))
		if since.After(list.CompleteSince) {
			list.CompleteSince = since
		}
		if err != nil || list.More == 0 || (q.Limit > 0 && found() >= q.Limit) ||
			(q.Items && len(list.Executions) >= maxItemsListed) {
			return list, err
		}
		if c.notice != nil && time.Since(began) > slowPage {
			c.notice(fmt.Sprintf(
				"still searching, now in executions older than %d; %d found so far. To search faster, "+
					"name a job or add --since",
				list.More, len(list.Executions),
			))
		}
		v.Set("before", strconv.FormatUint(list.More, 10))
	}
}

// Why explains an execution.
func (c *Client) Why(ctx context.Context, id string) (why api.Why, err error) {
	return why, c.get(ctx, "/v1/executions/"+url.PathEscape(id)+"/why", nil, &why)
}

// WhyDue explains what happened to a due time of a job. due is as the user typed it; "" is the latest.
func (c *Client) WhyDue(ctx context.Context, job, due string) (why api.Why, err error) {
	return why, c.get(ctx, jobPath(job, "why"), query("due", due), &why)
}

func (q ExecutionQuery) values() (path string, v url.Values) {
	v = url.Values{}
	set(v, "state", strings.ReplaceAll(q.State, "success", "succeeded"))
	set(v, "jobs", q.Jobs)
	set(v, "cause", q.Cause)
	set(v, "member", q.Member)
	set(v, "reason", q.Reason)
	set(v, "search", q.Search)
	set(v, "date", q.Date)
	set(v, "key", q.Key)
	set(v, "by", q.By)
	set(v, "item", q.Item)
	if q.Items {
		v.Set("items", "true")
	}
	for name, value := range q.Params {
		v.Set("param["+name+"]", value)
	}
	setFrom(v, q.From)
	if !q.To.IsZero() {
		v.Set("to", q.To.UTC().Format(time.RFC3339Nano))
	}
	if q.NoArchive {
		v.Set("archive", "false")
	}
	if q.NoSkips {
		v.Set("skipped", "false")
	}
	if q.Job != "" {
		return jobPath(q.Job, "executions"), v
	}
	return "/v1/executions", v
}

// Execution reads one execution.
func (c *Client) Execution(ctx context.Context, job, id string) (x api.Execution, err error) {
	return x, c.get(ctx, jobPath(job, "executions", id), nil, &x)
}

// Items returns the items or members of an execution that are in some comma-separated states, or all. Failed
// ones come first.
func (c *Client) Items(ctx context.Context, id, states string) (items []api.Execution, err error) {
	return items, c.get(ctx, "/v1/executions/"+url.PathEscape(id)+"/items", query("state", states), &items)
}

// AllItems is like Items, with those that earlier executions of the run have settled.
func (c *Client) AllItems(ctx context.Context, id, states string) (items []api.Execution, err error) {
	q := url.Values{"all": {"true"}}
	maps.Copy(q, query("state", states))
	return items, c.get(ctx, "/v1/executions/"+url.PathEscape(id)+"/items", q, &items)
}

// Cancel ends a running execution and prevents further attempts.
func (c *Client) Cancel(ctx context.Context, job, id string) error {
	return c.do(ctx, http.MethodPost, jobPath(job, "executions", id, "cancel"), nil, nil)
}

func copyAll(to io.Writer, from io.Reader) error {
	if _, err := io.Copy(to, from); err != nil {
		return check.Errorf(check.Unavailable, "read the response: %v", err)
	}
	return nil
}

// Members returns the members known to the server.
func (c *Client) Members(ctx context.Context) (members []api.Member, err error) {
	return members, c.get(ctx, "/v1/members", nil, &members)
}

// MembersWithResources returns the members known to the leader, if there is one, since only it knows their resources.
func (c *Client) MembersWithResources(ctx context.Context) (members []api.Member, err error) {
	return members, c.get(ctx, "/v1/members", flag("resources", true), &members)
}

// RemoveMember removes a member that will not return.
func (c *Client) RemoveMember(ctx context.Context, name string) error {
	return c.do(ctx, http.MethodDelete, "/v1/members/"+url.PathEscape(name), nil, nil)
}

// Agent returns information about the server.
func (c *Client) Agent(ctx context.Context) (agent api.Agent, err error) {
	return agent, c.getLocal(ctx, "/v1", nil, &agent)
}

// Leave makes the server leave the cluster permanently once its running jobs have ended; with now it ends
// them. It returns the server's name.
func (c *Client) Leave(ctx context.Context, now bool) (member string, err error) {
	header, err := c.roundTrip(ctx, public.Request{
		Method: http.MethodPost,
		Path:   "/v1/leave",
		Query:  flag("now", now),
		Once:   true,
	}, nil)
	return header.Get(headerMember), err
}

// Join makes the server rejoin the cluster that it left, or cancels a pending leave. It returns the server's
// name.
func (c *Client) Join(ctx context.Context) (member string, err error) {
	header, err := c.roundTrip(ctx, public.Request{Method: http.MethodPost, Path: "/v1/join", Once: true}, nil)
	return header.Get(headerMember), err
}

// Drain stops or resumes placing work on a member.
func (c *Client) Drain(ctx context.Context, member string, yes bool) error {
	method := http.MethodPost
	if !yes {
		method = http.MethodDelete
	}
	return c.do(ctx, method, "/v1/members/"+url.PathEscape(member)+"/drain", nil, nil)
}

// ExpectAbsence says how long a remote worker may be away at a time. 0: not at all.
func (c *Client) ExpectAbsence(ctx context.Context, worker string, upTo api.Duration) error {
	path := "/v1/members/" + url.PathEscape(worker) + "/away"
	if upTo == 0 {
		return c.do(ctx, http.MethodDelete, path, nil, nil)
	}
	return c.do(ctx, http.MethodPut, path, api.Absence{UpTo: upTo}, nil)
}

// Peers returns the raft servers.
func (c *Client) Peers(ctx context.Context) (peers []api.Peer, err error) {
	return peers, c.get(ctx, "/v1/raft/peers", nil, &peers)
}

// RemovePeer removes a raft server.
func (c *Client) RemovePeer(ctx context.Context, id string) error {
	return c.do(ctx, http.MethodDelete, "/v1/raft/peers/"+url.PathEscape(id), nil, nil)
}

// TransferLeader makes the leader transfer its leadership.
func (c *Client) TransferLeader(ctx context.Context) error {
	_, err := c.roundTrip(ctx, public.Request{
		Method: http.MethodPost,
		Path:   "/v1/raft/transfer-leader",
		Once:   true,
	}, nil)
	return err
}

// ChooseState makes the other servers rebuild their states from that of a server.
func (c *Client) ChooseState(ctx context.Context, server string) error {
	_, err := c.roundTrip(ctx, public.Request{
		Method: http.MethodPost,
		Path:   "/v1/members/" + url.PathEscape(server) + "/choose-state",
		Once:   true,
	}, nil)
	return err
}

// Snapshot writes a snapshot of the cluster's current state.
func (c *Client) Snapshot(ctx context.Context, to io.Writer) error {
	return c.download(ctx, "/v1/snapshot", nil, to)
}

func (c *Client) download(ctx context.Context, path string, query url.Values, to io.Writer) error {
	response, err := c.open(ctx, public.Request{
		Path: path, Query: query, Stale: true,
		Header: http.Header{"Accept": {"application/octet-stream, application/problem+json"}},
	})
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return copyAll(to, response.Body)
}

// Recording describes the recording of a member's latest decisions.
func (c *Client) Recording(ctx context.Context, member string) (r api.Recording, err error) {
	return r, c.get(ctx, "/v1/members/"+url.PathEscape(member)+"/recording", nil, &r)
}

// SaveRecording downloads a member's recording. Commands and job output are masked unless plain is set.
func (c *Client) SaveRecording(ctx context.Context, member string, plain bool, to io.Writer) error {
	return c.download(ctx, "/v1/members/"+url.PathEscape(member)+"/recording/file", flag("plain", plain), to)
}

// RestoreSnapshot replaces the cluster's state.
func (c *Client) RestoreSnapshot(ctx context.Context, from io.Reader, how api.RestoreOptions) error {
	response, err := c.upload(ctx, "/v1/snapshot", restoreQuery(how), from)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// PlanRestore returns what RestoreSnapshot would do.
func (c *Client) PlanRestore(
	ctx context.Context, from io.Reader, how api.RestoreOptions,
) (plan api.RestorePlan, err error) {
	response, err := c.upload(ctx, "/v1/snapshot:plan", restoreQuery(how), from)
	if failed := new(failure); errors.As(err, &failed) && failed.status == http.StatusNotFound {
		return plan, check.Errorf(check.NotFound, "%v", err)
	}
	if err != nil {
		return plan, err
	}
	defer response.Body.Close()
	return plan, json.NewDecoder(response.Body).Decode(&plan)
}

func restoreQuery(how api.RestoreOptions) url.Values {
	v := query("access", string(how.Access))
	set(v, "archive", how.Archive.URL)
	set(v, "endpoint", how.Archive.Endpoint)
	set(v, "region", how.Archive.Region)
	set(v, "addressing", how.Archive.Addressing)
	if how.RunMissed {
		v.Set("run_missed", "true")
	}
	if !how.Asked.IsZero() {
		v.Set("now", how.Asked.UTC().Format(time.RFC3339Nano))
	}
	if how.Drill {
		v.Set("drill", "true")
	}
	return v
}

func (c *Client) upload(ctx context.Context, path string, query url.Values, from io.Reader) (*http.Response, error) {
	return c.open(ctx, public.Request{
		Method: http.MethodPost, Path: path, Query: query, Body: from,
		Header: http.Header{"Content-Type": {"application/octet-stream"}},
	})
}

// Live reports whether the server responds, regardless of its state.
func (c *Client) Live(ctx context.Context) (health api.Health, err error) {
	return health, c.getLocal(ctx, "/health/live", nil, &health)
}

// Ready reports whether the server is ready; the error says why not.
func (c *Client) Ready(ctx context.Context) (health api.Health, err error) {
	return health, c.getLocal(ctx, "/health/ready", nil, &health)
}

// Status returns the health of the cluster.
func (c *Client) Status(ctx context.Context) (s api.Status, err error) {
	return s, c.getLocal(ctx, "/v1/status", nil, &s)
}

// Overview returns the status with more details.
func (c *Client) Overview(ctx context.Context) (o api.Overview, err error) {
	return o, c.getLocal(ctx, "/v1/overview", nil, &o)
}

// Running returns the running executions known to the server, latest first.
func (c *Client) Running(ctx context.Context, limit int) (found []api.Execution, err error) {
	query := url.Values{"state": {"running,cancelling"}, "limit": {strconv.Itoa(limit)}, "output_size_limit": {"0"}}
	return found, c.getLocal(ctx, "/v1/executions", query, &found)
}

// Pauses says what is paused in the cluster.
type Pauses struct {
	Schedule bool `json:"schedule"` // due times do not fire
	Writes   bool `json:"writes"`   // jobs cannot be created or changed
}

// Pauses returns what is paused.
func (c *Client) Pauses(ctx context.Context) (p Pauses, err error) {
	var schedule, writes api.Paused
	if err := c.get(ctx, "/v1/schedule", nil, &schedule); err != nil {
		return p, err
	}
	err = c.get(ctx, "/v1/pause", nil, &writes)
	return Pauses{Schedule: schedule.Paused, Writes: writes.Paused}, err
}

// PauseSchedule pauses or resumes the schedule.
func (c *Client) PauseSchedule(ctx context.Context, paused bool) error {
	path := "/v1/schedule/resume"
	if paused {
		path = "/v1/schedule/pause"
	}
	return c.do(ctx, http.MethodPost, path, nil, nil)
}

// PauseWrites pauses or resumes job writes.
func (c *Client) PauseWrites(ctx context.Context, paused bool) error {
	path := "/v1/unpause"
	if paused {
		path = "/v1/pause"
	}
	return c.do(ctx, http.MethodPost, path, nil, nil)
}

// Secrets returns the secrets of the cluster, without their values.
func (c *Client) Secrets(ctx context.Context) (secrets []api.Secret, err error) {
	return secrets, c.get(ctx, "/v1/secrets", nil, &secrets)
}

// SetSecret creates or replaces a secret.
func (c *Client) SetSecret(ctx context.Context, name string, value api.SecretValue) error {
	return c.do(ctx, http.MethodPut, secretPath(name), value, nil)
}

// RemoveSecret removes a secret; with force, even if jobs refer to it.
func (c *Client) RemoveSecret(ctx context.Context, name string, force bool) error {
	return c.doWith(ctx, http.MethodDelete, secretPath(name), flag("force", force), nil, nil)
}

func secretPath(name string) string { return "/v1/secrets/" + url.PathEscape(name) }

// UpcomingQuery selects a period and jobs.
type UpcomingQuery struct {
	From, To time.Time
	Step     time.Duration // whole minutes
	Job      string        // name; * and ? are wildcards; "": all
}

// Upcoming returns the number of due times over a period.
func (c *Client) Upcoming(ctx context.Context, q UpcomingQuery) (found api.Upcoming, err error) {
	v := url.Values{
		"from": {q.From.UTC().Format(time.RFC3339)},
		"to":   {q.To.UTC().Format(time.RFC3339)},
		"step": {q.Step.String()},
	}
	set(v, "job", q.Job)
	return found, c.get(ctx, "/v1/upcoming", v, &found)
}

// Restore creates or replaces jobs one by one, with their counters. A rejected job does not affect the others.
// Each line is the result for one job.
func (c *Client) Restore(ctx context.Context, jobs []api.Job) (lines []string, err error) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, err := form.CreateFormFile("file", "jobs.json")
	if err == nil {
		err = json.NewEncoder(file).Encode(jobs)
	}
	if err == nil {
		err = form.Close()
	}
	if err != nil {
		return nil, err
	}
	var text string
	_, err = c.roundTrip(ctx, public.Request{
		Method: http.MethodPost,
		Path:   "/v1/restore",
		Body:   body.Bytes(),
		Header: http.Header{"Content-Type": {form.FormDataContentType()}},
	}, &text)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal([]byte(text), &lines); err != nil {
		return nil, check.Errorf(check.Unknown, "read the response from %s: %v", c.public, err)
	}
	return lines, nil
}
