package supervisor

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/processor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// runProcessors runs the processors that must finish before an attempt's end is reported. The reason
// of a failed start stays in the record.
func (s *Supervisor) runProcessors(p *process, truncated bool) {
	if p.result.Started.IsZero() || len(p.run.GetProcessors()) == 0 {
		return
	}
	all, _ := processor.Parse(p.run.GetProcessors(), p.settings) // valid, as the attempt has started
	s.recordUnprocessed(p, all, truncated)
	for _, proc := range all {
		if proc.Plugin != "" {
			s.runPluginProcessor(p, proc, truncated)
			continue
		}
		where := "output in the agent's log"
		if proc.Receiver != nil {
			where = "output goes to " + proc.Receiver.String()
		}
		if proc.Name == option.ProcessorFiles {
			path, err := s.writeFile(p, proc.Dir)
			if err != nil {
				s.log.Warn("output was not written to a file", "job", p.run.GetJob(), "attempt", p.id, "error", err)
				p.out.Tail.Write(task.NoteLine("the output was not written to a file: "+err.Error(), p.out.Tail))
				p.setOutput(p.out.Tail, truncated) // the record keeps what there is
				continue
			}
			where = path
		}
		if !proc.Forward {
			location := spool.NewTail(len(where))
			location.Write([]byte(where))
			p.setOutput(location, false)
		}
	}
}

// recordUnprocessed records how p ended before its slow processors run, so that the result is
// known even if the supervisor fails.
func (s *Supervisor) recordUnprocessed(p *process, all []processor.Config, truncated bool) {
	var slow []string
	for _, proc := range all {
		if proc.Name != option.ProcessorLog { // handled by the agent
			slow = append(slow, proc.Name)
		}
	}
	if slow == nil {
		return
	}
	without := spool.NewTail(execution.MaxChainOutput)
	without.Write(p.out.Tail.Bytes())
	without.Write(task.NoteLine(
		fmt.Sprintf("processor %s: interrupted: the supervisor exited", strings.Join(slow, ", ")), without,
	))
	p.setOutput(without, truncated)
	s.writeResults(p)
	p.setOutput(p.out.Tail, truncated)
}

// writeFile copies an attempt's output to a separate file.
func (s *Supervisor) writeFile(p *process, dir string) (path string, err error) {
	user, err := platform.UserFor("", p.settings.GetRunAs())
	if err != nil {
		return "", err
	}
	name := fmt.Sprintf("%s-%v.log", strings.ReplaceAll(p.run.GetJob(), "/", "_"), p.id)
	var f *os.File
	if err := user.Do(func() (err error) { f, err = createIn(dir, name); return err }); err != nil {
		return "", err
	}
	return filepath.Join(dir, name), errors.Join(s.copyOutput(p, f), f.Close())
}

// copyOutput writes an ended attempt's output, or the reason of its failure if there is none.
func (s *Supervisor) copyOutput(p *process, to io.Writer) error {
	_, err := s.spool.Reader().Read(p.id, spool.Any, 0, func(r spool.Record) error {
		_, err := to.Write(r.Data)
		return err
	})
	if check.CodeOf(err) == check.NotFound { // no output
		err = nil
		if p.failure != "" {
			_, err = to.Write(spool.Own(p.failure))
		}
	}
	return err
}

// createIn creates a new file, and its directory if necessary. An existing file is replaced, as it
// may be a link or a pipe set up by someone else. Only the owner may read the file, and the group
// of a directory with the set-group-ID bit, which hands its group on to files.
func createIn(dir, name string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	if err := root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	folder, err := root.Stat(".")
	if err != nil {
		return nil, err
	}
	mode := os.FileMode(0o600)
	if folder.Mode()&os.ModeSetgid != 0 {
		mode |= folder.Mode() & 0o040
	}
	return root.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
}

// planPlugin plans an attempt for a plugin. It looks up the file each time, so a replaced
// plugin is used from the next attempt on.
func (s *Supervisor) planPlugin(run *orrerypb.RunAttempt, settings *supervisorpb.Settings) (task.Plan, error) {
	name := run.GetExecutor()
	if name == option.PluginKubernetes {
		name = option.ExecutorKubernetes
	}
	path := plugin.Find(settings.GetPluginDirs(), plugin.Executor, name)
	if cure := MissingSetting(name, settings); path == "" && cure != "" {
		return task.Plan{}, check.Invalidf("executor %s is not enabled on this member: %s", name, cure)
	}
	if path == "" || s.planPluginCall == nil {
		text := "expected one of " + strings.Join(slices.Sorted(maps.Keys(s.executors)), ", ")
		if dirs := settings.GetPluginDirs(); s.planPluginCall != nil && len(dirs) > 0 {
			text += fmt.Sprintf(", or a program orrery-executor-%s in %s", name, strings.Join(dirs, " or "))
		}
		return task.Plan{}, check.Invalidf("executor %q: %s", name, text)
	}
	return s.planPluginCall(plugin.Executor, path, plugin.Call{
		Job:    run.GetJob(),
		Config: run.GetExecutorConfig(),
		Trace:  run.GetTraceparent(),
	}, run, settings)
}

// defaultProcessorTimeout bounds a plugin processor, which delays the report of the attempt's end.
const defaultProcessorTimeout = 30 * time.Second

// runPluginProcessor passes the output of an ended attempt to a plugin. The record shows what the
// plugin returns. If the plugin fails, the output is unchanged and the record says so.
func (s *Supervisor) runPluginProcessor(p *process, proc processor.Config, truncated bool) {
	given := spool.NewTail(processor.MaxOutput)
	err := s.copyOutput(p, given)
	var returned *spool.Tail
	if err == nil {
		returned, err = s.callProcessor(p, proc, given.Bytes())
	}
	if err != nil {
		s.log.Warn("a processor failed", "processor", proc.Name, "job", p.run.GetJob(), "attempt", p.id, "error", err)
		p.out.Tail.Write(task.NoteLine(fmt.Sprintf("processor %s: %v", proc.Name, err), p.out.Tail))
		p.setOutput(p.out.Tail, truncated)
		return
	}
	p.result.Excerpt = nil // it may have text that the plugin has removed
	whole := given.Bytes()
	if !bytes.Equal(returned.Bytes(), whole[max(0, len(whole)-execution.MaxChainOutput):]) {
		p.setOutput(returned, truncated)
	}
}

// processorLinger is how long a processor may still work after it has answered. Nothing waits for it.
const processorLinger = 10 * time.Second

// answerOf returns a processor's complete answer; ok is false if it failed.
func answerOf(out *task.Output) (answer *spool.Tail, ok bool) {
	out.Flush()
	text, ok := bytes.CutSuffix(out.Bytes(), []byte{plugin.Answered})
	answer = spool.NewTail(execution.MaxChainOutput)
	answer.Write(text)
	return answer, ok
}

// callProcessor returns the end of a plugin's processed output.
func (s *Supervisor) callProcessor(p *process, proc processor.Config, output []byte) (*spool.Tail, error) {
	host, _ := os.Hostname()
	member := cmp.Or(p.settings.GetMember(), host)        // older agents do not send it
	config := map[string]string{"reporting_node": member} // as Dkron does
	maps.Copy(config, proc.Options)
	request := plugin.Call{Job: p.run.GetJob(), Config: config, Linger: processorLinger, Execution: &plugin.Execution{
		JobName: p.run.GetJob(), Success: p.result.Succeeded, Output: output, NodeName: member,
		Group: int64(p.id.Execution), Attempt: uint32(p.id.N),
		StartedAt: timestamppb.New(p.result.Started), FinishedAt: timestamppb.New(p.result.Finished),
	}}
	plan, err := s.planPluginCall(plugin.Processor, proc.Plugin, request, p.run, p.settings)
	if err != nil {
		return nil, err
	}
	out, ended := task.TailOnly(p.out.Secrets), make(chan task.Exit, 1)
	out.Closed = make(chan struct{})
	t, err := plan.Start(out, func(e task.Exit) { ended <- e })
	if err != nil {
		return nil, err
	}
	var e task.Exit
	select {
	case <-out.Closed:
		if answer, ok := answerOf(out); ok {
			return answer, nil
		}
		e = <-ended
	case <-time.After(s.processorTimeout):
		t.Term()
		select {
		case <-ended:
		case <-time.After(time.Second):
			t.Kill()
			<-ended
		}
		return nil, fmt.Errorf("timed out after %v", s.processorTimeout)
	}
	out.Flush()
	if e.Code != 0 {
		text := strings.TrimSpace(string(out.Tail.Bytes()))
		s.log.Warn("processor output", "processor", proc.Name, "attempt", p.id, "text", text)
		last := text[strings.LastIndexByte(text, '\n')+1:] // the record must also fit the output
		return nil, errors.New(cmp.Or(strings.TrimPrefix(last, "orrery: "), e.Message))
	}
	return out.Tail, nil
}
