// Package task defines what an executor implements, a [Planner], and what all executors share:
// an attempt's output, its identity and its TLS options.
package task

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Planner is an executor: it parses an attempt's options. The error says what is wrong and what
// would be accepted. It must not modify run.
type Planner func(run *orrerypb.RunAttempt, s *supervisorpb.Settings) (Plan, error)

// Plan is an attempt with parsed options.
type Plan struct {
	Timeout time.Duration // from its options; 0: none

	// Start starts the attempt. If that succeeds, ended is called once, from another goroutine, when the
	// attempt is over and all its output was written. For a call, Start must not block.
	Start func(out *Output, ended func(Exit)) (Task, error)

	// CallsBegin is set if the task calls [Output.Begin] just before its first effect, for example once it has connected.
	// Otherwise the supervisor calls Begin before Start.
	CallsBegin bool

	// Connect is set if the executor can connect in advance. It opens connections for n such attempts that are due at
	// an instant, and returns by then. Failures are not reported: the attempts connect by themselves.
	Connect func(n int, due time.Time)

	// CleanUp is set if the task is detached: it outlives the supervisor, and the next one takes it over.
	// It frees what the task has left, and is called when the result is on disk, possibly again. For a remote task that has ended
	// by itself, it is called when the cluster has the result.
	CleanUp func() error

	// Remote is set if a detached task runs on another machine, so that it also outlives a reboot, and a supervisor that
	// is told to stop. It is called before Start.
	Remote func(Keeper)
}

// Task is a running attempt.
type Task interface {
	// Term asks it to end. It returns false if it had already ended by itself: then only its
	// remaining output is awaited.
	Term() bool
	Kill() // ends it
}

// Exit is the result of a task. Code 0 is a success, unless OutOfMemory is set.
type Exit struct {
	Code    int
	Message string // why it failed; "": the code says it all

	// Accepted is set if the job counts Code as a success, although it is not 0.
	Accepted bool
	// OutOfMemory is set if the kernel has killed any process of a container, which may have gone on without it.
	OutOfMemory bool
	// RetryAfter is how long the server of a failed call has asked to be left alone; 0: it has not.
	RetryAfter time.Duration

	// Reason is set if the task failed without an exit: it could not start, or is lost.
	Reason execution.Reason
	// Refusal is the [MachineCause] of a failure. Set it only if the task has certainly had no effect, and never will:
	// the attempt is then placed again.
	Refusal string
	// Unstarted is set if the task has certainly had no effect, and never will. The attempt is then placed again instead of
	// being lost.
	Unstarted bool
	// Err is the error that has ended a task with [Plan.CallsBegin]. If the task has not begun, the supervisor derives
	// Refusal from it.
	Err error
	// At is when a detached task ended, if that was only noticed later.
	At time.Time
	// ByItself is set if no Term or Kill has reached the task, so that its own result counts.
	ByItself bool

	Step string         // what it was doing when it ended; "": unknown
	Cost execution.Cost // zero: not measured

	Results    map[string]string // for the jobs after it; not masked
	BadResults error             // why they cannot be read, which fails a task that has succeeded

	NotSent   bool // it is an HTTP call, and has ended before it wrote its request
	OutputCut bool // some of its output could not be read
	Survived  bool // it continues, as it belongs to another user and may not be signalled
}

// Succeeded reports whether the task's own end is a success.
func (e Exit) Succeeded() bool { return (e.Code == 0 || e.Accepted) && !e.OutOfMemory }

// ExitNotStarted is a shell's exit code for a command that it cannot run.
const ExitNotStarted = 127

// FirstTest is the lowest fence and execution number of a test run. The cluster never reaches it.
const FirstTest = 1 << 62

// IsTest reports whether a fence belongs to a test run.
func IsTest(fence execution.Fence) bool { return fence >= FirstTest }

// Identity describes an attempt to the program or server that it calls. It is the same for every
// delivery.
type Identity struct {
	cluster                                    string
	job, execution, due, attempt, fence, cause string
	date                                       string
	trace                                      string // W3C traceparent; "": none
}

// IdentityOf returns the identity of an attempt.
func IdentityOf(run *orrerypb.RunAttempt) Identity {
	id, fence := wire.ToAttempt(run.GetAttempt())
	i := Identity{
		cluster:   run.GetCluster(),
		job:       run.GetJob(),
		execution: strconv.FormatUint(uint64(id.Execution), 10),
		attempt:   id.String(),
		fence:     strconv.FormatUint(uint64(fence), 10),
		cause:     execution.CauseKind(run.GetCause()).String(),
		date:      schedule.Date(run.GetDate()).String(),
		trace:     run.GetTraceparent(),
	}
	if IsTest(fence) { // a resource that keeps the highest fence must not lock out later runs
		i.cause = "test"
		i.fence = "0"
	}
	if due := wire.Time(run.GetDueNs()); !due.IsZero() {
		i.due = due.UTC().Format(time.RFC3339Nano)
	}
	return i
}

// Key returns an idempotency key for the attempt or, with [option.KeyOfExecution], for all attempts
// of its execution on one member. It includes the cluster, since every cluster counts from 1.
func (i Identity) Key(of string) string {
	key := i.attempt
	if of == option.KeyOfExecution {
		key = key[:strings.LastIndexByte(key, '.')]
	}
	return strings.TrimPrefix(i.cluster+"-"+key, "-")
}

// Headers yields the identity as HTTP headers, by name and value.
func (i Identity) Headers() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for _, h := range [...][2]string{
			{"Idempotency-Key", i.Key(option.KeyOfExecution)},
			{"X-Orrery-Job", i.job},
			{"X-Orrery-Execution", i.execution},
			{"X-Orrery-Due", i.due},
			{"X-Orrery-Attempt", i.attempt},
			{"X-Orrery-Fence", i.fence},
			{"X-Orrery-Cause", i.cause},
			{"X-Orrery-Date", i.date},
			{"traceparent", i.trace},
		} {
			if h[1] != "" && !yield(h[0], h[1]) {
				return
			}
		}
	}
}

// Environment returns the identity and the plain parameters as environment variables, and the ends of
// its parents in a chain: ORRERY_PARENT_… is the one that ended last, ORRERY_PARENT_1_… and so on are all of
// them, in the order in which they ended. ENV_JOB_NAME is Dkron's.
func Environment(run *orrerypb.RunAttempt) []option.Pair {
	i := IdentityOf(run)
	env := []option.Pair{
		{Name: "ENV_JOB_NAME", Value: i.job},
		{Name: "ORRERY_CLUSTER", Value: i.cluster},
		{Name: "ORRERY_JOB", Value: i.job},
		{Name: "ORRERY_EXECUTION", Value: i.execution},
		{Name: "ORRERY_DUE", Value: i.due},
		{Name: "ORRERY_DATE", Value: i.date},
		{Name: "ORRERY_ATTEMPT", Value: i.attempt},
		{Name: "ORRERY_FENCE", Value: i.fence},
		{Name: "ORRERY_CAUSE", Value: i.cause},
	}
	if run.GetTotal() > 0 || IsTest(execution.Fence(run.GetAttempt().GetFence())) { // otherwise the execution has no parts
		env = append(env,
			option.Pair{Name: "ORRERY_INDEX", Value: strconv.Itoa(int(run.GetIndex()))},
			option.Pair{Name: "ORRERY_TOTAL", Value: strconv.Itoa(max(int(run.GetTotal()), 1))})
	}
	if i.trace != "" {
		env = append(env, option.Pair{Name: "TRACEPARENT", Value: i.trace})
	}
	params := run.GetParams().GetPlain()
	for _, name := range slices.Sorted(maps.Keys(params)) {
		env = append(env, option.Pair{Name: name, Value: params[name]})
	}
	parents := run.GetParents()
	for n, p := range parents {
		env = append(env, parentEnvironment(fmt.Sprintf("ORRERY_PARENT_%d_", n+1), p)...)
	}
	if len(parents) > 0 {
		env = append(env, parentEnvironment("ORRERY_PARENT_", parents[len(parents)-1])...)
		env = append(env, option.Pair{Name: "ORRERY_PARENTS", Value: strconv.Itoa(len(parents))})
	}
	return env
}

func parentEnvironment(prefix string, p *orrerypb.Parent) []option.Pair {
	output := string(spool.WrittenByAll(p.GetOutput(), execution.Outcome(p.GetOutcome()) == execution.OutcomeSucceeded))
	return []option.Pair{
		{Name: prefix + "JOB", Value: p.GetJob()},
		{Name: prefix + "EXECUTION", Value: strconv.FormatUint(p.GetExecution(), 10)},
		{Name: prefix + "OUTCOME", Value: execution.Outcome(p.GetOutcome()).String()},
		{Name: prefix + "OUTPUT", Value: strings.ReplaceAll(output, "\x00", "")}, // variables cannot contain zero bytes
	}
}

// MessageID returns a unique id shared by all attempts of an execution on one member, so that receivers can
// recognize duplicates.
func MessageID(run *orrerypb.RunAttempt) string {
	i := IdentityOf(run)
	return fmt.Sprintf("%s/%s/%s", i.job, i.due, i.Key(option.KeyOfExecution))
}

// TLS contains the TLS options of an attempt.
type TLS struct {
	noVerify                  bool
	CertFile, KeyFile, CAFile string // "": no client certificate, and the system's CAs
	runAs                     string // the user who reads the files
}

// ReadTLS reads the TLS options of an executor. noVerify is its name for the option that skips
// verification.
func ReadTLS(o *option.Values, noVerify string, s *supervisorpb.Settings) TLS {
	return TLS{
		noVerify: o.Switch(noVerify),
		CertFile: o.Text("tlsCertificateFile"),
		KeyFile:  o.Text("tlsCertificateKeyFile"),
		CAFile:   o.Text("tlsRootCAsFile"),
		runAs:    s.GetRunAs(),
	}
}

// IsSet reports whether the job sets any TLS option.
func (t TLS) IsSet() bool { return t != TLS{runAs: t.runAs} }

// Load loads the files and returns the configuration.
func (t TLS) Load() (config *tls.Config, err error) {
	if t.CertFile == "" && t.CAFile == "" {
		return t.config()
	}
	err = t.AsUser(func() (err error) { config, err = t.config(); return err })
	return config, err
}

// AsUser calls read with the file permissions of the user that jobs run as.
func (t TLS) AsUser(read func() error) error {
	user, err := platform.UserFor("", t.runAs)
	if err != nil {
		return err
	}
	return user.Do(read)
}

func (t TLS) config() (*tls.Config, error) {
	config := &tls.Config{InsecureSkipVerify: t.noVerify}
	if t.CertFile != "" {
		cert, err := text.ReadKeyPair(t.CertFile, cmp.Or(t.KeyFile, t.CertFile)) // one file often contains both
		if err != nil {
			return nil, check.Invalidf("tlsCertificateFile, tlsCertificateKeyFile: %v", err)
		}
		config.Certificates = []tls.Certificate{cert}
	}
	if t.CAFile != "" {
		pem, err := text.ReadPEM(t.CAFile)
		if err != nil {
			return nil, check.Invalidf("tlsRootCAsFile: %v", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, check.Invalidf("tlsRootCAsFile: %s contains no PEM certificate", t.CAFile)
		}
	}
	return config, nil
}
