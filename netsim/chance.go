package netsim

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"time"
)

// Million is the denominator of all probabilities, which are integers in parts per million.
const Million = 1_000_000

// Stream returns the random stream called name under seed. Streams of one seed are independent, so adding a stream or
// drawing more from one does not affect the others. The same arguments give the same stream on every machine and in
// every release; saved scenarios rely on that.
func Stream(seed uint64, name string) *rand.Rand { return rand.New(Source(seed, name)) }

// Source returns the source of [Stream], for callers that want to restart it later.
func Source(seed uint64, name string) *rand.PCG {
	const (
		offset = 0xcbf29ce484222325 // FNV-1a, 64 bits
		prime  = 0x00000100000001b3
		golden = 0x9e3779b97f4a7c15 // the increment of splitmix64
	)
	hash := uint64(offset)
	for _, b := range []byte(name) {
		hash = (hash ^ uint64(b)) * prime
	}
	// Scatter the seed before combining it with the hash: seeds are often consecutive, and FNV gives nearby hashes to
	// names that differ only in the last letter.
	state := scatter(seed+golden) ^ hash
	hi := state + golden
	lo := hi + golden
	return rand.NewPCG(scatter(hi), scatter(lo))
}

// scatter is the finalizer of splitmix64: a bijection in which each bit of x affects about half of all bits.
func scatter(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// PPM returns true with a probability of ppm in a million. It draws once.
func PPM(r *rand.Rand, ppm uint32) bool { return hits(r.Uint64(), ppm) }

// Below returns a number in [0, n). It always draws once, unlike rand.Rand.Uint64N, which sometimes draws
// again and so changes everything that follows. It panics if n is 0.
func Below(r *rand.Rand, n uint64) uint64 {
	if n == 0 {
		panic("netsim: Below(0): want a positive bound")
	}
	return scale(r.Uint64(), n)
}

// Between returns a duration in [lo, hi], which may be negative. It draws once. It panics if hi < lo.
func Between(r *rand.Rand, lo, hi time.Duration) time.Duration {
	if hi < lo || hi-lo < 0 { // hi-lo overflows beyond 292 years
		panic(fmt.Sprintf("netsim: invalid range %v..%v", lo, hi))
	}
	return within(r.Uint64(), Range{lo, hi})
}

// scale maps a draw to [0, n). The bias is below n in 2^64, which is negligible.
func scale(draw, n uint64) uint64 {
	hi, _ := bits.Mul64(draw, n)
	return hi
}

func hits(draw uint64, ppm uint32) bool { return scale(draw, Million) < uint64(ppm) }

func within(draw uint64, r Range) time.Duration {
	return r.Lo + time.Duration(scale(draw, uint64(r.Hi-r.Lo)+1))
}
