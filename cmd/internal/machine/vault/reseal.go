package vault

// A remote worker has its own vault. A server moves the secrets of one attempt there, and secret results back.

// formatFailure marks a value that stands for an error of Open. The rest is its text.
const formatFailure = 3

// Reseal returns a value of this vault for another. If it cannot be opened, opening the result fails with the same
// reason. An empty value, which marks a withheld secret, stays empty.
func (v *Vault) Reseal(to *Vault, name string, sealed []byte) []byte {
	if len(sealed) == 0 {
		return nil
	}
	value, err := v.Open(name, sealed)
	if err == nil {
		sealed, err = to.Seal(name, value)
	}
	if err != nil {
		return append([]byte{formatFailure}, err.Error()...)
	}
	return sealed
}

// ResealResult re-encrypts a value of [SealResults] for another vault. It returns nil if that vault has no key.
// A value that does not decrypt is replaced by a damaged one. Otherwise a worker could report stolen ciphertext as its
// result, and receive the plaintext in its next job.
func (v *Vault) ResealResult(to *Vault, sealed []byte) []byte {
	damaged := append([]byte{formatResult}, make([]byte, keyIDSize)...)
	if v.results == nil || len(sealed) < header {
		return damaged
	}
	value, err := v.openResult("", sealed)
	if err != nil {
		return damaged
	}
	resealed, err := SealResults(to.ResultsKey(), map[string]string{"": value})
	if err != nil {
		return damaged
	}
	return resealed[""]
}
