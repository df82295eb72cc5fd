// Package apart runs rehearsals in a process of their own. It gives way to all others, has bounded
// memory, and ends with whoever asked, so an agent can offer rehearsals without being held up.
package apart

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

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/rehearse"
)

// Command is the command of this program that must call [Serve].
const Command = "rehearsal"

// Order is what to rehearse.
type Order struct {
	Day    rehearse.Rehearsal
	Before *rehearse.Rehearsal // to compare with; nil: nothing
	Past   []rehearse.Past     // to compare with, of a day that has passed; nil: nothing

	Suggest bool // look for better start times, and compare the day with them

	Zone string // of both; times lose it on their way to the process
}

// said is a line that the process writes. The last one has an answer or an error.
type said struct {
	Part   float64        `json:"part"`
	Answer *api.Rehearsal `json:"answer,omitempty"`
	Error  string         `json:"error,omitempty"`
	Code   orrery.Code    `json:"code,omitempty"`
}

// rehearse runs the day, and the one to compare with.
func (o Order) rehearse(progress func(part float64) bool) (api.Rehearsal, error) {
	zone, err := orrery.LoadZone(o.Zone)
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
		reports[i], err = day.Run(1, func(part float64) bool { return progress((float64(i) + part) / float64(len(days))) })
		if err != nil {
			return api.Rehearsal{}, err
		}
	}
	return reports[0].ForAPI(reports[1]), nil
}

// tellEvery is the interval of progress reports. They also end the process soon after the agent has
// died, since nobody reads them then.
const tellEvery = time.Second / 4

// Longest is how long a rehearsal may take.
const Longest = 10 * time.Minute

// Run rehearses in a process of its own, which ends with ctx. progress receives the completed
// fraction. The error is Invalid if the cluster would reject a job or a fault, or if it is too much.
func Run(ctx context.Context, order Order, progress func(part float64)) (*api.Rehearsal, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the program that rehearses: %w", err)
	}
	order.Day = bare(order.Day)
	if order.Before != nil {
		before := bare(*order.Before)
		order.Before = &before
	}
	asked, err := json.Marshal(order)
	if err != nil {
		return nil, err
	}
	within, cancel := context.WithTimeout(ctx, Longest)
	defer cancel()
	cmd := exec.CommandContext(within, program, Command)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(asked), &stderr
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
	ended := cmd.Wait()
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case within.Err() != nil:
		return nil, orrery.Invalidf("this takes more than %s: rehearse fewer hours, or use orrery rehearse", Longest)
	case last.Error != "":
		return nil, orrery.Errorf(last.Code, "%s", last.Error)
	case last.Answer == nil:
		return nil, fmt.Errorf("the process of the rehearsal ended early: %w: %s", errors.Join(ended, err), strings.TrimSpace(stderr.String()))
	}
	return last.Answer, nil
}

// follow reads what the process says until it has said all.
func follow(stdout io.Reader, progress func(part float64)) (last said, err error) {
	for lines := json.NewDecoder(stdout); last.Answer == nil && last.Error == ""; {
		if err := lines.Decode(&last); err != nil {
			return last, err
		}
		progress(last.Part)
	}
	return last, nil
}

// bare leaves out what a rehearsal does not need and nobody else should see.
func bare(day rehearse.Rehearsal) rehearse.Rehearsal {
	jobs := make([]rehearse.Job, len(day.Jobs))
	for i, j := range day.Jobs {
		j.ExecutorConfig, j.Processors, j.Metadata, j.Notify = nil, nil, nil, orrery.Notify{}
		jobs[i] = j
	}
	day.Jobs = jobs
	return day
}

// mostMemory bounds what a rehearsal keeps in memory, in bytes. Ten thousand jobs need a third of it.
const mostMemory = 400 << 20

// Serve rehearses what in orders, and writes progress and the answer to out.
func Serve(in io.Reader, out io.Writer) error {
	alone := runtime.GOMAXPROCS(1) == 1 // there is one processor, or a quota of one
	giveWay()
	// On a machine without memory this process is to go, and not the agent or a job.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0o644)
	debug.SetGCPercent(400) // nearly all memory is short-lived
	debug.SetMemoryLimit(mostMemory)

	var order Order
	if err := json.NewDecoder(in).Decode(&order); err != nil {
		return fmt.Errorf("read what to rehearse: %w", err)
	}
	lines := json.NewEncoder(out)
	told, rested := time.Now(), time.Now()
	var failed error
	answer, err := order.rehearse(func(part float64) bool {
		if alone { // a quota is shared with the agent, whatever the priorities are
			time.Sleep(time.Since(rested))
			rested = time.Now()
		}
		if failed == nil && time.Since(told) > tellEvery {
			told = time.Now()
			if failed = lines.Encode(said{Part: part}); failed == nil && inUse() > mostMemory {
				failed = orrery.Invalidf("this needs more than %d MB of memory: rehearse fewer hours, or use orrery rehearse", mostMemory>>20)
			}
		}
		return failed == nil
	})
	if err = cmp.Or(failed, err); err != nil {
		return lines.Encode(said{Error: err.Error(), Code: orrery.CodeOf(err)})
	}
	return lines.Encode(said{Part: 1, Answer: &answer})
}

// inUse returns how many bytes the last garbage collection found in use.
func inUse() uint64 {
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
			report, err := day.Run(1, func(part float64) bool { return progress((float64(len(reports)) + part) / float64(2*len(trials))) })
			if err != nil {
				return 0, 0, err
			}
			reports = append(reports, report)
		}
		before, after = reports[len(reports)-2].Trouble(), reports[len(reports)-1].Trouble()
		suggestion.Days = append(suggestion.Days, api.SuggestionDay{From: trial.Before.From, Before: before, After: after})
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
		schedule, err := orrery.ParseSchedule(job.ScheduleSpec(day.Config, job.Created))
		if err != nil { // both have just been rehearsed
			return time.Time{}
		}
		return schedule.Next(day.From.Add(-1))
	}
	for _, job := range day.Jobs {
		if to := schedules[job.Name]; to != "" {
			moves = append(moves, api.Move{Job: job.Name, From: job.Schedule, To: to, Was: first(job, job.Schedule), Next: first(job, to)})
		}
	}
	slices.SortFunc(moves, func(a, b api.Move) int { return strings.Compare(a.Job, b.Job) })
	return moves
}
