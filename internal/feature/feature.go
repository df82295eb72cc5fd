// Package feature lists what each version of the replicated state has brought since [Basics]. It lets the servers of two
// releases share a log during a rolling upgrade: code asks [Has] for what it needs, and never compares a number.
//
// A version declares its features in a block of its own:
//
//	const (
//		_ Feature = 11*perVersion + iota
//
//		Example // what it changes
//	)
package feature

// Feature is something that a version has brought. Features are distinct, and sort by their version, so the greatest
// of several needs the latest one. The zero value is no feature, which every version has.
type Feature uint32

// perVersion bounds the features of one version.
const perVersion = 1 << 8

// Basics is what a new state has. Data of an earlier version is converted before this code sees it.
const Basics Feature = 10 * perVersion

// Has reports whether a state of that version has the feature. For a release, pass the version that it offers.
func Has(version uint32, f Feature) bool { return version >= f.Version() }

// Version returns the version that brought f, as log entries and messages name it.
func (f Feature) Version() uint32 { return uint32(f / perVersion) }
