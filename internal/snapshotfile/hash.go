package snapshotfile

import "math/bits"

// Odd constants of the hash: the fractional parts of the square roots of 2 and 3.
const (
	hashSeed = 0x6a09e667f3bcc909
	hashMul  = 0xbb67ae8584caa73b
)

// RecordHash returns one record's share of the state's hash. It is stored in snapshots, so it
// must never change on any architecture or in any version. It protects against bugs and broken
// memory, not against attacks.
//
// Each step folds in eight bytes with a 64 by 64 bit multiplication, ten times faster than a
// strong digest. The lengths are included first, so bytes cannot move between key and value
// unnoticed.
func RecordHash(key, value string) uint64 {
	h := fold(hashSeed ^ uint64(len(key))<<32 ^ uint64(len(value)))
	h = absorb(h, key)
	h = absorb(h, value)
	// In a sum over all records, every bit must be equally good.
	h ^= h >> 32
	h *= hashMul
	return h ^ h>>29
}

func absorb(h uint64, s string) uint64 {
	for ; len(s) >= 8; s = s[8:] {
		w := uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 |
			uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56
		h = fold(h ^ w)
	}
	var w uint64
	for i := range len(s) {
		w |= uint64(s[i]) << (8 * i)
	}
	return fold(h ^ w)
}

// fold multiplies into 128 bits and combines the halves. The rotation keeps two steps from
// cancelling out.
func fold(x uint64) uint64 {
	hi, lo := bits.Mul64(x, hashMul)
	return bits.RotateLeft64(hi^lo, 23) + hashSeed
}
