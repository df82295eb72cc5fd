// Package worker runs rehearsals in a separate process. It has the lowest priority and bounded
// memory, and exits with its caller, so an agent can offer rehearsals without being slowed down.
package worker

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Command is the command of this program that must call [Serve].
const Command = "rehearsal"

// Order describes the rehearsal to run.
type Order struct {
	Day    rehearse.Rehearsal
	Before *rehearse.Rehearsal // to compare with; may be nil
	Past   []rehearse.Past     // what really happened on that day, to compare with; may be nil

	Suggest bool // look for better start times, and compare the day with them

	Zone string // of both days, as JSON drops it from times
}

// status is a line that the process writes. The last one has an answer or an error.
type status struct {
	Part   float64        `json:"part"`
	Answer *api.Rehearsal `json:"answer,omitempty"`
	Error  string         `json:"error,omitempty"`
	Code   check.Code     `json:"code,omitempty"`
}

// rehearse runs the day, and the one to compare with.
func (o Order) rehearse(progress func(part float64) bool) (api.Rehearsal, error) {
	zone, err := schedule.LoadZone(o.Zone)
	if err != nil {
		return api.Rehearsal{}, err
	}
	day := o.Day
	day.From, day.To = day.From.In(zone), day.To.In(zone)
	if o.Suggest {
		return suggest(day, progress)
	}
	if o.Past != nil {
		score, report, err := day.Score(o.Past, 1, progress)
		if err != nil {
			return api.Rehearsal{}, err
		}
		answer := report.ForAPI(nil)
		answer.Score = score.ForAPI()
		return answer, nil
	}
	days := []rehearse.Rehearsal{o.Day}
	if o.Before != nil {
		days = append(days, *o.Before)
	}
	reports := make([]*rehearse.Report, 2) // the second is nil if there is nothing to compare with
	for i, day := range days {
		day.From, day.To = day.From.In(zone), day.To.In(zone)
		reports[i], err = day.Run(1, func(part float64) bool {
			return progress((float64(i) + part) / float64(len(days)))
		})
		if err != nil {
			return api.Rehearsal{}, err
		}
	}
	return reports[0].ForAPI(reports[1]), nil
}

// progressInterval is the interval of progress reports. They also stop the process soon after the
// agent has died, since writing fails then.
const progressInterval = time.Second / 4

// Timeout is how long a rehearsal may take.
const Timeout = 10 * time.Minute

// Run rehearses in a separate process, which is killed when ctx ends. progress receives the completed
// fraction. The error is Invalid if the cluster would reject a job or a fault, or if the rehearsal
// exceeds its time or memory.
func Run(ctx context.Context, order Order, progress func(part float64)) (*api.Rehearsal, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the program for the rehearsal: %w", err)
	}
	order.Day = stripped(order.Day)
	if order.Before != nil {
		before := stripped(*order.Before)
		order.Before = &before
	}
	request, err := json.Marshal(order)
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	cmd := exec.CommandContext(limited, program, Command)
	var stderr bytes.Buffer
	cmd.Stdin = bytes.NewReader(request)
	cmd.Stderr = &stderr
	cmd.WaitDelay = time.Second
	ownGroup(cmd)
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start a process for the rehearsal: %w", err)
	}
	last, err := follow(stdout, progress)
	exitErr := cmd.Wait()
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case limited.Err() != nil:
		return nil, check.Invalidf("the rehearsal takes longer than %s: rehearse fewer hours, or use orrery rehearse",
			Timeout)
	case last.Error != "":
		return nil, check.Errorf(last.Code, "%s", last.Error)
	case last.Answer == nil:
		return nil, fmt.Errorf("the rehearsal process exited early: %w: %s",
			errors.Join(exitErr, err), strings.TrimSpace(stderr.String()))
	}
	return last.Answer, nil
}

// follow reads the process's status lines up to the last.
func follow(stdout io.Reader, progress func(part float64)) (last status, err error) {
	for lines := json.NewDecoder(stdout); last.Answer == nil && last.Error == ""; {
		if err := lines.Decode(&last); err != nil {
			return last, err
		}
		progress(last.Part)
	}
	return last, nil
}

// stripped removes the job fields that a rehearsal does not need and that may be secret.
func stripped(day rehearse.Rehearsal) rehearse.Rehearsal {
	jobs := make([]rehearse.Job, len(day.Jobs))
	for i, j := range day.Jobs {
		j.Job = rehearse.Thin(j.Job)
		jobs[i] = j
	}
	day.Jobs = jobs
	return day
}

// maxMemory bounds the live heap of a rehearsal, in bytes. Ten thousand jobs need a third.
const maxMemory = 400 << 20

// Serve reads an [Order] from in, runs it, and writes progress and the answer to out.
func Serve(in io.Reader, out io.Writer) error {
	singleCPU := runtime.GOMAXPROCS(1) == 1 // there is one processor, or a quota of one
	lowerPriority()
	// If memory runs out, the kernel should kill this process rather than the agent or a job.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0o644)
	debug.SetGCPercent(400) // nearly all memory is short-lived
	debug.SetMemoryLimit(maxMemory)

	var order Order
	if err := json.NewDecoder(in).Decode(&order); err != nil {
		return fmt.Errorf("read the rehearsal request: %w", err)
	}
	lines := json.NewEncoder(out)
	reported, slept := time.Now(), time.Now()
	var failed error
	answer, err := order.rehearse(func(part float64) bool {
		if singleCPU { // a quota is shared with the agent, whatever the priorities are
			time.Sleep(time.Since(slept))
			slept = time.Now()
		}
		if failed == nil && time.Since(reported) > progressInterval {
			reported = time.Now()
			if failed = lines.Encode(status{Part: part}); failed == nil && liveHeap() > maxMemory {
				failed = check.Invalidf(
					"the rehearsal needs more than %d MB of memory: rehearse fewer hours, or use orrery rehearse",
					maxMemory>>20,
				)
			}
		}
		return failed == nil
	})
	if err = cmp.Or(failed, err); err != nil {
		return lines.Encode(status{Error: err.Error(), Code: check.CodeOf(err)})
	}
	return lines.Encode(status{Part: 1, Answer: &answer})
}

// liveHeap returns how many bytes the last garbage collection found in use.
func liveHeap() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// suggest looks for better start times. It returns the day with them, compared to the day without, or
// just the day if they do not help.
func suggest(day rehearse.Rehearsal, progress func(part float64) bool) (api.Rehearsal, error) {
	schedules, err := day.Suggest()
	if err != nil {
		return api.Rehearsal{}, err
	}
	suggestion := &api.Suggestion{Moves: []api.Move{}, Days: []api.SuggestionDay{}}
	if len(schedules) == 0 {
		report, err := day.Run(1, progress)
		if err != nil {
			return api.Rehearsal{}, err
		}
		answer := report.ForAPI(nil)
		answer.Suggestion = suggestion
		return answer, nil
	}
	trials := day.Trials(schedules)
	var reports []*rehearse.Report // of each trial: without, with
	better, err := rehearse.Helps(trials, func(trial rehearse.Trial) (before, after int, err error) {
		for _, day := range []rehearse.Rehearsal{trial.Before, trial.After} {
			report, err := day.Run(1, func(part float64) bool {
				return progress((float64(len(reports)) + part) / float64(2*len(trials)))
			})
			if err != nil {
				return 0, 0, err
			}
			reports = append(reports, report)
		}
		before, after = reports[len(reports)-2].Trouble(), reports[len(reports)-1].Trouble()
		suggestion.Days = append(suggestion.Days, api.SuggestionDay{
			From:   trial.Before.From,
			Before: before,
			After:  after,
		})
		return before, after, nil
	})
	if err != nil {
		return api.Rehearsal{}, err
	}
	answer := reports[0].ForAPI(nil)
	if better {
		answer = reports[1].ForAPI(reports[0])
		suggestion.Moves = movesOf(day, schedules)
	}
	answer.Suggestion = suggestion
	return answer, nil
}

// movesOf lists the new schedules by name, with the first due times from the start of the day.
func movesOf(day rehearse.Rehearsal, schedules map[string]string) (moves []api.Move) {
	first := func(job rehearse.Job, text string) time.Time {
		job.Schedule = text
		schedule, err := schedule.Parse(job.ScheduleSpec(day.Config, job.Created))
		if err != nil { // both have just been rehearsed
			return time.Time{}
		}
		return schedule.Next(day.From.Add(-1))
	}
	for _, job := range day.Jobs {
		if to := schedules[job.Name]; to != "" {
			moves = append(moves, api.Move{
				Job:  job.Name,
				From: job.Schedule,
				To:   to,
				Was:  first(job, job.Schedule),
				Next: first(job, to),
			})
		}
	}
	slices.SortFunc(moves, func(a, b api.Move) int { return strings.Compare(a.Job, b.Job) })
	return moves
}
