package proto

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// FromParams converts the parameters of a job to the wire.
func FromParams(params job.Params) map[string]*orrerypb.Param {
	return mapValues(params, func(p job.Param) *orrerypb.Param {
		return &orrerypb.Param{
			Type:     uint32(p.Type),
			Choices:  p.Choices,
			Default:  p.Default,
			From:     p.From,
			Secret:   p.Secret,
			About:    p.About,
			Position: p.Position,
			Slash:    uint32(p.Slash),
		}
	})
}

// ToParams is the inverse of FromParams.
func ToParams(w map[string]*orrerypb.Param) job.Params {
	return mapValues(w, func(p *orrerypb.Param) job.Param {
		param := job.Param{
			Type:     job.ParamType(narrow(p.GetType())),
			Choices:  p.GetChoices(),
			From:     p.GetFrom(),
			Secret:   p.GetSecret(),
			About:    p.GetAbout(),
			Position: p.GetPosition(),
			Slash:    job.Slash(narrow(p.GetSlash())),
		}
		if p != nil {
			param.Default = p.Default
		}
		return param
	})
}

// fromEach returns nil for the zero value.
func fromEach(e job.Each) *orrerypb.Each {
	if e.IsZero() {
		return nil
	}
	return &orrerypb.Each{
		Name:   e.Name,
		List:   e.List,
		From:   e.From,
		Shards: int64(e.Shards),
		Params: FromParams(e.Params),
	}
}

func toEach(w *orrerypb.Each) job.Each {
	return job.Each{
		Name:   w.GetName(),
		List:   w.GetList(),
		From:   w.GetFrom(),
		Shards: int(w.GetShards()),
		Params: ToParams(w.GetParams()),
	}
}

// mapValues converts the values of a map. A nil map stays nil.
func mapValues[A, B any](from map[string]A, convert func(A) B) map[string]B {
	if from == nil {
		return nil
	}
	to := make(map[string]B, len(from))
	for key, value := range from {
		to[key] = convert(value)
	}
	return to
}

// FromTrigger converts a trigger to the wire.
func FromTrigger(t job.Trigger) *orrerypb.JobTrigger {
	return &orrerypb.JobTrigger{Kind: t.Kind, Options: t.Options}
}

// ToTrigger is the inverse of FromTrigger.
func ToTrigger(w *orrerypb.JobTrigger) job.Trigger {
	return job.Trigger{Kind: w.GetKind(), Options: w.GetOptions()}
}

// FromGiven converts values to the wire. It returns nil if there are none.
func FromGiven(g job.Given) *orrerypb.Values {
	if len(g.Values)+len(g.Sealed) == 0 {
		return nil
	}
	return &orrerypb.Values{Plain: g.Values, Sealed: g.Sealed}
}

// ToGiven is the inverse of FromGiven.
func ToGiven(w *orrerypb.Values) job.Given {
	return job.Given{Values: w.GetPlain(), Sealed: w.GetSealed()}
}

// ToParent converts the end of a parent from the wire.
func ToParent(w *orrerypb.Parent) job.Parent {
	return job.Parent{
		Job:          w.GetJob(),
		Execution:    execution.ID(w.GetExecution()),
		Outcome:      execution.Outcome(narrow(w.GetOutcome())),
		ExitCode:     int(w.GetExitCode()),
		Output:       w.GetOutput(),
		Results:      w.GetResults(),
		Stdout:       w.GetStdout(),
		Cut:          w.GetCut(),
		Sealed:       w.GetSealed().GetSealed(),
		ItemsLeftOut: int(w.GetItemsLeftOut()),
		NoItems:      w.GetFannedOut() && w.GetRowsDone() == 0 && w.GetOutcome() == uint32(execution.OutcomeSucceeded),
		NoStdout:     w.GetNoStdout(),
		Exact:        w.GetExact(),
		Several:      w.GetSeveral(),
		Partial:      w.GetPartial(),
	}
}

func fromHanded(h *execution.Handed) *orrerypb.Handed {
	if h == nil {
		return nil
	}
	return &orrerypb.Handed{Output: h.Output, Stdout: h.Stdout, Cut: h.Cut, Sealed: h.Sealed, NoStdout: h.NoStdout}
}

func toHanded(w *orrerypb.Handed) *execution.Handed {
	if w == nil {
		return nil
	}
	return &execution.Handed{Output: w.Output, Stdout: w.Stdout, Cut: w.Cut, Sealed: w.Sealed, NoStdout: w.NoStdout}
}
