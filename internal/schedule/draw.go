package schedule

// draw is one ~ in a schedule: a choice among some values of a field.
type draw struct {
	field  string
	among  int
	compat Compat
}

// The parameters of FNV-1a with 64 bits.
const (
	fnvOffset = 14695981039346656037
	fnvPrime  = 1099511628211
)

// of returns a number below d.among that depends only on a job's name and the field: jobs that use ~ are spread evenly,
// and their values never change.
func (d draw) of(name string) int {
	if d.compat == CompatDkron {
		return int(dkronSeed(name) % uint64(d.among))
	}
	hash := uint64(fnvOffset)
	for _, text := range [...]string{name, "\x00", d.field} {
		for i := range len(text) {
			hash = (hash ^ uint64(text[i])) * fnvPrime
		}
	}
	return int(hash % uint64(d.among))
}

// Draws are the choices that a schedule leaves to the name of its job.
type Draws []draw

// DrawsOf returns the draws of a spec, which do not depend on its Name. It ignores the spec's days.
func DrawsOf(spec Spec) Draws {
	p := &parser{spec: spec, listsDraws: true}
	_, _ = p.schedule() // an invalid schedule is never due, whatever is drawn
	return p.draws
}

// Append appends the values that a name draws. Specs that differ only in names with equal values have the
// same due times.
func (all Draws) Append(values []byte, name string) []byte {
	for _, d := range all {
		values = append(values, byte(d.of(name))) // a field has at most 60 values
	}
	return values
}
