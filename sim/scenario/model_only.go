package scenario

import (
	"errors"
	"fmt"
)

// NeedsModel returns an error that lists what s uses and only the model has, or nil. engine names the other engine in
// it, such as "the sandbox".
func (s *Scenario) NeedsModel(engine string) error {
	var errs []error
	refuse := func(used bool, line int, what string) {
		if used {
			text := fmt.Sprintf("%s cannot %s: only the model can", engine, what)
			errs = append(errs, Error{File: s.Name, Line: line, Text: text})
		}
	}
	refuse(s.UsesCompat() || s.Cluster.NotifyWhen != "", 0, "set compat or notify-when")
	refuse(s.UsesPings() || s.UsesScopes(), 0, "have pings, scopes or users")
	refuse(s.UsesPeople(), 0, "have approve, reject, by or item")
	refuse(s.UsesArchive(), 0, "have an archive")
	refuse(s.UsesRestores(), 0, "save or restore snapshots")
	refuse(s.UsesTriggers(), 0, "have files or messages")
	for _, j := range s.AllJobs() {
		refuse(len(j.AllSecrets()) > 0, j.Line, "give secrets to a job")
	}
	for _, st := range s.Steps {
		refuse(st.Verb.Administers(), st.Line, string(st.Verb))
	}
	for _, f := range s.Faults {
		refuse(f.Verb == Diverge, f.Line, "make a state diverge")
		refuse(f.does(Clone), f.Line, "clone a remote worker")
		refuse(f.does(Drain), f.Line, "drain a remote worker")
	}
	for _, r := range s.Remotes {
		refuse(r.MayBeReleased(), r.Line, "give "+r.Member+" forget-after or ephemeral")
	}
	return errors.Join(errs...)
}
