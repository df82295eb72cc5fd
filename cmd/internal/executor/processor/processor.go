// Package processor parses a job's processors and implements those that run in the agent: log,
// syslog and fluent. The files processor and plugins change the attempt's result, so the supervisor
// runs them.
package processor

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// MaxOutput bounds the output of one attempt that a processor gets: its tail, as in Dkron.
const MaxOutput = 250 << 10

// Config is a job's request to one processor. All have Dkron's option `forward`: without
// it, the record only says where the output went.
type Config struct {
	Name     string
	Forward  bool
	Dir      string   // of files
	Receiver Receiver // for syslog and fluent

	Plugin  string            // its program; "": it is built in
	Options map[string]string // for a plugin
}

// builtIn returns the built-in processors, by name.
func builtIn() []string {
	return []string{option.ProcessorFiles, option.ProcessorFluent, option.ProcessorLog, option.ProcessorSyslog}
}

// Parse parses the processors available here. For all others, the author of the job
// was warned that they do nothing.
func Parse(all map[string]*orrerypb.Processor, s *supervisorpb.Settings) (read []Config, err error) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		set, known := option.OfProcessor(name)
		if !known || !slices.Contains(builtIn(), name) {
			if path := plugin.Find(s.GetPluginDirs(), plugin.Processor, name); path != "" {
				read = append(read, Config{Name: name, Plugin: path, Options: all[name].GetConfig()})
			}
			continue
		}
		o := set.Read(all[name].GetConfig())
		p := Config{Name: name, Forward: o.Switch("forward")}
		if name == option.ProcessorFiles {
			p.Dir = o.Text("log_dir")
		}
		var err error
		p.Receiver, err = newReceiver(name, all[name].GetConfig(), s.GetRunAs())
		if err == nil {
			err = o.Err()
		}
		if err != nil {
			return nil, check.Invalidf("processor %s: %v", name, err)
		}
		read = append(read, p)
	}
	return read, nil
}

// Log writes an ended attempt's output to the log, line by line, if its job requests
// that. After a crash of the agent, this may happen twice.
func Log(log *slog.Logger, from *spool.Spool, run *orrerypb.RunAttempt, r execution.Result) {
	if run.GetProcessors()[option.ProcessorLog] == nil {
		return
	}
	id, _ := wire.ToAttempt(run.GetAttempt())
	level := slog.LevelInfo
	if !r.Succeeded {
		level = slog.LevelError
	}
	for _, stream := range []spool.Stream{spool.Stdout, spool.Stderr} {
		tail := spool.NewTail(MaxOutput)
		_, err := from.Read(id, stream, 0, func(r spool.Record) error { tail.Write(r.Data); return nil })
		if check.CodeOf(err) == check.NotFound && stream == spool.Stderr && !r.Succeeded {
			tail.Write([]byte(spool.Why(r.Output))) // no output: use the reason
		} else if err != nil && check.CodeOf(err) != check.NotFound {
			log.Warn("cannot read output", "job", run.GetJob(), "attempt", id, "error", err)
		}
		for line := range bytes.Lines(tail.Bytes()) {
			log.Log(context.Background(), level, strings.TrimRight(string(line), "\r\n"),
				"job", run.GetJob(), "execution", uint64(id.Execution),
				"attempt", id.String(), "stream", stream.String())
		}
	}
}

// Limits for a receiver that is unavailable or slow.
const (
	maxUndelivered = 1_000            // per receiver
	retryPeriod    = 10 * time.Minute // after this time, output is tried only once more
)

// Timeouts for one try, and for the receiver's confirmation.
const (
	sendTimeout    = 10 * time.Second
	confirmTimeout = time.Second
)

// Forwarder sends the output of ended attempts to log receivers. Attempts do not wait for it, as
// the output is in the spool. Each receiver has its own queue, in the order in which attempts
// ended.
type Forwarder struct {
	log     *slog.Logger
	spool   *spool.Spool
	runAs   string
	ctx     context.Context // for current transfers
	cancel  context.CancelFunc
	closing chan struct{} // closed when retries stop

	mu      sync.Mutex
	queues  map[string][]delivery // by receiver; the first is being sent
	workers sync.WaitGroup
}

// delivery is an attempt's output for one receiver.
type delivery struct {
	run    *orrerypb.RunAttempt
	result execution.Result
	to     Receiver
	since  time.Time
}

// Receiver takes output over a connection.
type Receiver interface {
	fmt.Stringer // its address, safe to show

	// connect returns a connection that is used once.
	connect(ctx context.Context) (net.Conn, error)
	send(conn net.Conn, o attemptOutput) error
}

// attemptOutput is the output of an attempt, with its identity.
type attemptOutput struct {
	job     string
	attempt execution.AttemptID
	result  execution.Result
	lines   []outputLine
}

type outputLine struct {
	at   time.Time
	text []byte // includes its line end, except for the last
}

// NewForwarder returns a forwarder that reads certificates and keys as the user runAs.
func NewForwarder(log *slog.Logger, from *spool.Spool, runAs string) *Forwarder {
	f := &Forwarder{log: log, spool: from, runAs: runAs, closing: make(chan struct{}), queues: map[string][]delivery{}}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	return f
}

// receivers contains the processors that send output elsewhere, with a function to read their
// options.
var receivers = map[string]func(o *option.Values, files task.TLS) Receiver{
	option.ProcessorSyslog: newSyslog,
	option.ProcessorFluent: newFluent,
}

// newReceiver returns the receiver of a processor, or nil if it does not send output elsewhere.
func newReceiver(name string, config map[string]string, runAs string) (Receiver, error) {
	read := receivers[name]
	if read == nil {
		return nil, nil
	}
	set, _ := option.OfProcessor(name)
	o := set.Read(config)
	to := read(o, task.ReadTLS(o, "tlsNoVerifyPeer", &supervisorpb.Settings{RunAs: runAs}))
	return to, o.Err()
}

// addressOf returns the address of a receiver, or nil.
func addressOf(o *option.Values) *url.URL {
	if !o.Has("address") {
		return nil
	}
	address, err := url.Parse(strings.TrimSpace(o.Text("address")))
	if err != nil { // a job from before this was checked
		return &url.URL{Scheme: "tcp"}
	}
	return address
}

// Forward queues the output of an ended attempt for the receivers of its job.
func (f *Forwarder) Forward(run *orrerypb.RunAttempt, result execution.Result) {
	runAs, err := wire.ToConfinement(run.GetConfinement()).RunAs(f.runAs)
	if err != nil {
		return // it did not start, or the member has lost its user since
	}
	for _, name := range slices.Sorted(maps.Keys(run.GetProcessors())) {
		config := run.GetProcessors()[name].GetConfig()
		to, err := newReceiver(name, config, runAs)
		if to == nil || err != nil { // then it did not start, and its record says why
			continue
		}
		f.queue(fmt.Sprint(name, config), delivery{run: run, result: result, to: to, since: time.Now()})
	}
}

func (f *Forwarder) queue(receiver string, d delivery) {
	f.mu.Lock()
	defer f.mu.Unlock()
	waiting := len(f.queues[receiver])
	select {
	case <-f.closing:
		f.logLost(d, errors.New("the agent is stopping"))
		return
	default:
	}
	if waiting >= maxUndelivered {
		f.logLost(d, fmt.Errorf("the queue is full: %d attempts", waiting))
		return
	}
	f.queues[receiver] = append(f.queues[receiver], d)
	if waiting == 0 {
		f.workers.Go(func() { f.serve(receiver) })
	}
}

// serve sends a receiver's queue until it is empty.
func (f *Forwarder) serve(receiver string) {
	for more := true; more; {
		f.mu.Lock()
		first := f.queues[receiver][0]
		f.mu.Unlock()
		f.deliver(first)
		f.mu.Lock()
		f.queues[receiver] = f.queues[receiver][1:]
		if more = len(f.queues[receiver]) > 0; !more {
			delete(f.queues, receiver)
		}
		f.mu.Unlock()
	}
}

// deliver retries until the receiver has the output, or it is too old.
func (f *Forwarder) deliver(d delivery) {
	for pause := time.Second; ; pause = min(2*pause, 30*time.Second) {
		err := f.try(d)
		if err == nil {
			return
		}
		if time.Since(d.since) > retryPeriod {
			f.logLost(d, err)
			return
		}
		if pause == time.Second {
			f.log.Warn(
				"cannot deliver output; retrying", "receiver", d.to.String(), "job", d.run.GetJob(), "error", err,
			)
		}
		select {
		case <-time.After(pause):
		case <-f.closing:
			f.logLost(d, err)
			return
		}
	}
}

func (f *Forwarder) logLost(d delivery, err error) {
	id, _ := wire.ToAttempt(d.run.GetAttempt())
	f.log.Error(
		"output was not delivered", "receiver", d.to.String(), "job",
		d.run.GetJob(), "attempt", id.String(), "error", err,
	)
}

func (f *Forwarder) try(d delivery) error {
	ctx, cancel := context.WithTimeout(f.ctx, sendTimeout)
	defer cancel()
	o, err := f.read(d)
	if err != nil {
		return err
	}
	conn, err := d.to.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	return d.to.send(conn, o)
}

// read returns the end of an attempt's output. For a failure, the last line says why.
func (f *Forwarder) read(d delivery) (attemptOutput, error) {
	id, _ := wire.ToAttempt(d.run.GetAttempt())
	o := attemptOutput{job: d.run.GetJob(), attempt: id, result: d.result}
	var records []spool.Record
	size := 0
	_, err := f.spool.Read(id, spool.Any, 0, func(r spool.Record) error {
		r.Data = slices.Clone(r.Data)
		records, size = append(records, r), size+len(r.Data)
		for size-len(records[0].Data) >= MaxOutput {
			records, size = records[1:], size-len(records[0].Data)
		}
		return nil
	})
	switch {
	case check.CodeOf(err) == check.NotFound && !d.result.Succeeded: // no output: use the reason instead
		records = []spool.Record{{Data: spool.Own(spool.Why(d.result.Output))}}
	case check.CodeOf(err) == check.NotFound:
	case err != nil:
		return o, err
	}
	for _, r := range records {
		if r.At.IsZero() {
			r.At = d.result.Finished
		}
		o.add(r)
	}
	return o, nil
}

// add appends a record, which may continue the last line.
func (o *attemptOutput) add(r spool.Record) {
	for text := range bytes.Lines(r.Data) {
		last := len(o.lines) - 1
		if last < 0 || bytes.HasSuffix(o.lines[last].text, []byte("\n")) {
			o.lines = append(o.lines, outputLine{at: r.At})
			last++
		}
		o.lines[last].text = append(o.lines[last].text, text...)
	}
}

// dialReceiver connects to a receiver over TCP, UDP or TLS.
func dialReceiver(ctx context.Context, address *url.URL, files task.TLS, port string) (net.Conn, error) {
	host := address.Host
	if address.Port() == "" {
		host = net.JoinHostPort(address.Hostname(), port)
	}
	if address.Scheme != "tls" {
		return (&net.Dialer{}).DialContext(ctx, address.Scheme, host)
	}
	config, err := files.Load()
	if err != nil {
		return nil, err
	}
	return (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", host)
}

// closeAndConfirm closes the sending side and waits for the receiver to close its own, which means that
// it has read everything. Refusals, including those of a certificate, appear here. Some
// receivers never close, and Fluentd always closes with a reset, which therefore only counts as a
// refusal with TLS. What the receiver sends meanwhile goes to last.
func closeAndConfirm(conn net.Conn, last io.Writer) error {
	half, ok := conn.(interface{ CloseWrite() error })
	if !ok {
		return nil
	}
	if err := half.CloseWrite(); err != nil {
		return err
	}
	if err := conn.SetReadDeadline(time.Now().Add(confirmTimeout)); err != nil {
		return err
	}
	_, err := io.Copy(last, conn)
	_, secure := conn.(*tls.Conn)
	if errors.Is(err, os.ErrDeadlineExceeded) || (errors.Is(err, syscall.ECONNRESET) && !secure) {
		return nil
	}
	return err
}

// Close waits for current transfers, and logs what is not sent.
func (f *Forwarder) Close(within time.Duration) {
	f.mu.Lock()
	close(f.closing)
	f.mu.Unlock()
	defer time.AfterFunc(within, f.cancel).Stop()
	f.workers.Wait()
	f.cancel()
}
