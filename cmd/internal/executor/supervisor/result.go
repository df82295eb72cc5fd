package supervisor

import (
	"bytes"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/pod"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ResultOf returns the result of a pod that no supervisor holds, without its times. resultsKey seals its secret results. If the
// pod never ran, isRefusal is set, and the attempt can be placed again.
func ResultOf(r pod.Remains, resultsKey []byte) (_ execution.Result, isRefusal bool, err error) {
	if r.Exit.Unstarted && execution.IsLoss(r.Exit.Reason) {
		cause := unstartedCause(r.Exit.Message) + "\n"
		return execution.Result{Reason: execution.ReasonStartFailed, ExitCode: task.ExitNotStarted, Output: []byte(cause)}, true, nil
	}
	reason, e := ownEnd(r.Exit, r.Output.Masks)
	p := &process{
		run:       &orrerypb.RunAttempt{HandOver: &orrerypb.HandOver{Secret: r.SecretResults}},
		settings:  &supervisorpb.Settings{ResultsKey: resultsKey},
		out:       r.Output,
		results:   e.Results,
		outputCut: e.OutputCut,
		result:    execution.Result{Reason: reason, ExitCode: e.Code, Succeeded: reason == execution.ReasonNone},
	}
	p.failure = p.failureLine(reason, e)
	err = p.setResults()
	p.setOutput(p.out.Tail, false)
	p.result.Excerpt = p.excerpt()
	return p.result, false, err
}

// setResults masks the secrets in what p has written to its results file, since results are stored and shown like
// output. The jobs after it get the real values, sealed.
func (p *process) setResults() error {
	handOver, key := p.run.GetHandOver(), p.settings.GetResultsKey()
	var secret []string
	if len(key) > 0 {
		secret = handOver.GetSecret()
	}
	shown, hidden := job.HideResults(p.results, secret, p.out.Masks.ApplyWith)
	p.result.Results = shown
	if handOver == nil {
		return nil
	}
	sealed, err := vault.SealResults(key, hidden)
	p.result.Handed = &execution.Handed{Sealed: sealed}
	return err
}

// setOutput sets the record's output from the end of what p wrote. The output is no longer than
// what later stages keep, so they never cut off the reason of a failure.
func (p *process) setOutput(t *spool.Tail, truncated bool) {
	n := execution.MaxChainOutput
	if p.failure != "" {
		n = execution.MaxOutputTail
	}
	p.result.Output, p.result.Truncated = t.Show(p.failure, n)
	p.result.Truncated = p.result.Truncated || truncated || p.outputCut
	if p.result.Handed == nil {
		return
	}
	stream := t // a processor's answer also replaces stdout
	if t == p.out.Tail {
		stream = p.out.Stdout
	}
	if p.out.HasSides() {
		t = stream
	}
	output, _ := t.Show(p.failure, execution.MaxChainOutput)
	stdout, cut := stream.Show("", execution.MaxChainOutput)
	p.result.Handed = &execution.Handed{
		Output:   unlessSame(output, p.result.Output),
		Stdout:   unlessSame(stdout, output),
		NoStdout: len(stdout) == 0 && len(output) > 0,
		Cut:      cut || p.outputCut,
		Sealed:   p.result.Handed.Sealed,
	}
}

// excerpt returns the part of the output that explains the failure of p, or nil if the record's output shows it. Call
// it after setOutput.
func (p *process) excerpt() []byte {
	if p.failure == "" {
		return nil
	}
	if p.run.GetExecutor() != option.ExecutorHTTP {
		return p.out.Excerpt()
	}
	head := p.out.Head()
	if !p.result.Truncated && bytes.HasPrefix(spool.Written(p.result.Output), head) {
		return nil
	}
	return head
}

func unlessSame(text, as []byte) []byte {
	if len(text) == 0 || bytes.Equal(text, as) {
		return nil
	}
	return text
}
