// Package instrument is what components declare for simulations and recordings: knobs that break a rule on
// purpose, probes that mark rare events, and the names under which types are written down. Nothing in it
// affects a decision in production.
package instrument
