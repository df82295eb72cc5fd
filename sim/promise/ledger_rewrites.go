package promise

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A rename and a detach write versions that no command spells out. The ledger knows each job by its last name, also in
// the earlier needs of others. Only the Name of a definition, and the jobs of a pause, are those of their time.

// renamed gives a job another name. A deleted job that had it gives way.
func (r *reader) renamed(j *jobFacts, to string) {
	for _, other := range r.jobs {
		if other.name == to {
			r.rename(other, to+" (deleted)")
		}
	}
	r.rename(j, to)
}

func (r *reader) rename(j *jobFacts, to string) {
	for _, other := range r.jobs {
		for _, v := range other.versions {
			if v.at >= j.versions[0].at && !j.deleted.before(v.point) {
				v.renameParent(j.name, to)
			}
		}
	}
	j.formerNames = append(j.formerNames, formerName{j.name, r.point})
	j.name = to
}

// formerName is a name that a job has had until a point.
type formerName struct {
	name  string
	until point
}

// nameAt returns the name that a job had just before a point.
func (j *jobFacts) nameAt(p point) string {
	for _, former := range j.formerNames {
		if !former.until.before(p) {
			return former.name
		}
	}
	return j.name
}

func (v *version) renameParent(from, to string) {
	if followsItems(v.def, from) {
		v.def.Each.From = to
	}
	if slices.ContainsFunc(v.def.Needs, isNeedOf(from)) {
		v.renameInPaths(from, to)
	}
	if v.def.MemberOf == from {
		v.def.MemberOf = to
	}
	for _, needs := range []*[]job.Need{&v.def.Needs, &v.def.WaitFor} {
		if i := slices.IndexFunc(*needs, isNeedOf(from)); i >= 0 {
			*needs = slices.Clone(*needs) // versions share them
			(*needs)[i].Job = to
		}
	}
}

// renameInPaths renames a parent in the paths to its results, such as export.rows.
func (v *version) renameInPaths(from, to string) {
	renamed := func(path string) string {
		if result, isOfParent := strings.CutPrefix(path, from+"."); isOfParent {
			return to + "." + result
		}
		return path
	}
	v.def.Each.From = renamed(v.def.Each.From)
	v.def.Params = maps.Clone(v.def.Params) // versions share them
	for name, param := range v.def.Params {
		param.From = renamed(param.From)
		v.def.Params[name] = param
	}
}

func isNeedOf(name string) func(job.Need) bool {
	return func(n job.Need) bool { return n.Job == name }
}

// hadName reports whether a job has ever had a name.
func (j *jobFacts) hadName(name string) bool {
	return slices.ContainsFunc(j.versions, func(v *version) bool { return v.def.Name == name })
}

// rewritten enters the version that a rename or a detach has written. Its schedule continues, unless that draws from a
// name that has changed.
func (r *reader) rewritten(j *jobFacts, e *orrerypb.Event) {
	v := r.continued(j.current())
	v.revised = v.def.Name == e.GetJob() || !strings.Contains(v.def.Schedule, "~")
	v.rewritten = true
	v.number = e.GetVersion()
	v.next = e.GetNextNs()
	v.def.Name = e.GetJob()
	for i, command := range r.commit.Entry.GetCommands() {
		if d := command.GetDetach(); d != nil && effective(r.commit, i) {
			v.detach(d.GetJob())
		}
	}
	r.facts = append(r.facts, fact{point: r.point, written: v})
}

// detach drops a parent, if a version has it. The job is disabled unless another parent is enough.
func (v *version) detach(parent string) {
	def := &v.def
	waits := slices.ContainsFunc(def.WaitFor, isNeedOf(parent))
	if !waits && !slices.ContainsFunc(def.Needs, isNeedOf(parent)) {
		return
	}
	def.Disabled = def.Disabled || waits || def.Join != job.JoinAny || len(def.Needs) == 1
	def.Needs = slices.DeleteFunc(slices.Clone(def.Needs), isNeedOf(parent))
	def.WaitFor = slices.DeleteFunc(slices.Clone(def.WaitFor), isNeedOf(parent))
	if def.MemberOf == parent {
		def.MemberOf = ""
	}
}

// detachedAt reports whether the entry of a point has disabled a job by a detach.
func (j *jobFacts) detachedAt(p point) bool {
	return slices.ContainsFunc(j.versions, func(v *version) bool { return v.rewritten && v.def.Disabled && v.at == p.at })
}

// followRename enters a pause that a rename has written, and reports whether the commit has such a rename.
func (r *reader) followRename(name string) bool {
	for i, command := range r.commit.Entry.GetCommands() {
		rename := command.GetRenameJob()
		if rename == nil || !effective(r.commit, i) {
			continue
		}
		from, to := rename.GetJob(), rename.GetTo()
		p, kept := r.catalogAt(r.point).pauses[name]
		if !kept || !slices.Contains(p.Jobs, from) { // it was named after the job, and has just been deleted
			p = r.deletedPause
		}
		if n := slices.Index(p.Jobs, from); n >= 0 {
			p.Name = name
			p.Jobs = slices.Clone(p.Jobs)
			p.Jobs[n] = to
			r.revise(func(c *catalog) { c.pauses[name] = p })
			return true
		}
	}
	return false
}

// rerunEarly makes the due times after a stamp count as not fired.
func (r *reader) rerunEarly(j *jobFacts, stamp int64) {
	for _, x := range j.executions {
		if x.due > stamp {
			x.undone = cmp.Or(x.undone, r.point)
		}
	}
}
