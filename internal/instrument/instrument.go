package instrument

import "slices"

// Knob names a rule that a simulation breaks on purpose, to check that a promise detects it.
// Knobs cannot be turned on in production.
type Knob struct {
	Name      string
	Component string // owner of the rule: Scheduler, Store, raft, …
	Breaks    string // what goes wrong when it is on
}

// Knobs are the knobs of one package.
type Knobs []Knob

// Has reports whether name is one of them.
func (k Knobs) Has(name string) bool {
	return slices.ContainsFunc(k, func(knob Knob) bool { return knob.Name == name })
}

// Probe names a rare event in a component. Simulations count how often it happens, and show
// which events no run has reached.
type Probe struct {
	Name      string
	Component string // where it happens: Dispatcher, raft, …
	Marks     string // what happened
}

// Probes are the probes of one package.
type Probes []Probe

// Has reports whether name is one of them.
func (p Probes) Has(name string) bool {
	return slices.ContainsFunc(p, func(probe Probe) bool { return probe.Name == name })
}
