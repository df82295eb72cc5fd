package convert

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/store"
)

// Converter is a process that runs the former store. It has a process of its own because Go cannot interrupt compiled
// WebAssembly: a garbage collection would wait for it, and stop raft's heartbeats meanwhile. The process also returns its
// memory when it ends. A Converter is not safe for concurrent use.
type Converter struct {
	cmd     *exec.Cmd
	orders  io.WriteCloser
	encoder *gob.Encoder
	reports *gob.Decoder
	stderr  bytes.Buffer
	err     error       // why the process does not run
	expiry  *time.Timer // ends the process of a closed converter
}

// processName is the first argument of that process, which is this program again.
const processName = "orrery-converter"

// order is a message to the process.
type order struct {
	Mode string // see _source/cmd/converter/main.go
	Data *Data
}

// report is a message of the process.
type report struct {
	Progress string
	Dropped  string // a write that the replay has lost: its time in Unix nanoseconds, and its job

	// Each order ends with one of these.
	Refusal string
	Done    bool
	Output  []byte // with Done
}

// spare has a process that nobody uses. Compiling takes seconds, and a recording needs many conversions.
var spare = make(chan *Converter, 1)

// spareFor is how long a process is kept.
const spareFor = 10 * time.Second

// Start starts a process, which compiles the former store while the caller does other things. If it cannot start,
// [Converter.Convert] says why. The caller must close the converter.
func Start() *Converter {
	select {
	case c := <-spare:
		if c.expiry.Stop() {
			return c
		}
	default:
	}
	c := new(Converter)
	c.err = c.start()
	return c
}

func (c *Converter) start() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	c.cmd = &exec.Cmd{Path: program, Args: []string{processName}, Stderr: &c.stderr}
	if c.orders, err = c.cmd.StdinPipe(); err != nil {
		return err
	}
	reports, err := c.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	c.encoder, c.reports = gob.NewEncoder(c.orders), gob.NewDecoder(reports)
	return c.cmd.Start()
}

// Close releases the converter, which must not be used again. Its process ends soon, and at the latest with the program.
func (c *Converter) Close() {
	if c.err != nil {
		return
	}
	c.expiry = time.AfterFunc(spareFor, c.kill)
	select {
	case spare <- c:
	default:
	}
}

func (c *Converter) kill() {
	_ = c.cmd.Process.Kill() // it may have ended
	c.err = fmt.Errorf("it has ended: %v", c.cmd.Wait())
}

// Convert returns the state that the data describe, at the present version. The caller must close it. Progress goes to
// log. The error is Invalid if the former store refuses the data. After any other error, the converter is of no use.
func (c *Converter) Convert(ctx context.Context, data *Data, log *slog.Logger) (*store.State, error) {
	began := time.Now()
	log.Info("converting the state of an earlier release", "snapshot_bytes", len(data.Snapshot), "entries", len(data.Entries))
	finished, err := c.run(ctx, order{"convert", data}, func(r report) {
		switch {
		case r.Progress != "":
			log.Info("converting: " + r.Progress)
		case r.Dropped != "":
			logDropped(log, r.Dropped)
		}
	})
	if err != nil {
		return nil, fmt.Errorf("convert the state of an earlier release: %w", err)
	}
	state, err := store.Open()
	if err != nil {
		return nil, err
	}
	if err := state.Migrate(bytes.NewReader(finished)); err != nil {
		_ = state.Close()
		return nil, fmt.Errorf("migrate the state of an earlier release: %w", err)
	}
	log.Info("converted the state", "jobs", state.JobCount(), "took", time.Since(began).Round(time.Millisecond))
	return state, nil
}

// run has the process carry out an order, passes on its reports, and returns its output.
func (c *Converter) run(ctx context.Context, o order, each func(report)) ([]byte, error) {
	if c.err != nil {
		return nil, check.Errorf(check.Unavailable, "the converter does not run: %v", c.err)
	}
	stop := context.AfterFunc(ctx, func() { _ = c.cmd.Process.Kill() })
	last, err := c.exchange(o, each)
	switch {
	case !stop():
		c.kill()
		return nil, ctx.Err()
	case err != nil:
		c.kill()
		cause, _, _ := strings.Cut(c.stderr.String(), "\n")
		return nil, check.Errorf(check.Unavailable, "the converter: %v; is the machine short of memory? %s", c.err, cause)
	case !last.Done:
		return nil, check.Invalidf("%s", last.Refusal)
	}
	return last.Output, nil
}

// exchange sends an order, and returns the report that ends it.
func (c *Converter) exchange(o order, each func(report)) (report, error) {
	if err := c.encoder.Encode(o); err != nil {
		return report{}, err
	}
	for {
		var r report
		if err := c.reports.Decode(&r); err != nil || r.Done || r.Refusal != "" {
			return r, err
		}
		each(r)
	}
}

// logDropped logs a write that release 1.0.0 has lost when it replayed the log of a preview. Only servers that still have
// that log find it, so it cannot become part of the state.
func logDropped(log *slog.Logger, dropped string) {
	var nanos int64
	var job string
	_, _ = fmt.Sscan(dropped, &nanos, &job) // the converter writes both
	log.Error("the upgrade to release 1.0.0 has lost a confirmed write of a job: apply its definition again",
		"job", job, "written", time.Unix(0, nanos).UTC())
}
