// Package merge reads the recordings of several members as one run of a cluster: what was
// committed, which processes ran, who led and what broke. The promises judge that run, and a
// scenario like it runs in the model.
//
// Times are by the clocks of the members. What a recording does not show is named, never
// guessed.
package merge
