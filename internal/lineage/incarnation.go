package lineage

import "hash/crc32"

// series is the number of disjoint series of incarnations. Two homes share one with a chance of 1 in this many. A link
// accepts incarnations below 1<<40, which lasts for eight years of a restart each second.
const series = 4093

// MaxRemembered is how many incarnations a member remembers. If the member has lost an attempt of an older
// incarnation, that attempt is treated as another machine's, which only delays its retry.
const MaxRemembered = 32

// Incarnation returns the first incarnation from least on that a remote worker may use in a home.
//
// The leader tells machines apart by their incarnations alone. If a worker and its copy had one in common, as they
// would after starting in the same second, each would answer for the other's attempts: "it has never started".
func Incarnation(home string, least uint64) uint64 {
	own := uint64(crc32.ChecksumIEEE([]byte(home))) % series
	return least + (own+series-least%series)%series
}
