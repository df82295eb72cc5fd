package execution

// Mix is the finaliser of splitmix64 (Steele, Lea and Flood, "Fast splittable pseudorandom
// number generators", 2014): every bit of x affects every bit of the result. It makes decisions
// look random and yet depend only on the state.
func Mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// MixText mixes key with the FNV-1a hash of text. All servers must agree on the result: it must
// never change.
func MixText(key uint64, text string) uint64 {
	hash := uint64(0xcbf29ce484222325)
	for i := range len(text) {
		hash = (hash ^ uint64(text[i])) * 0x100000001b3
	}
	return Mix(Mix(key) ^ hash)
}
