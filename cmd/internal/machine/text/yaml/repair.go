package yaml

// Repaired returns a text without the traces of copying that [Parse] tolerates, for another parser: code fences, and
// no-break spaces around names. Line numbers do not change.
func Repaired(data []byte) []byte {
	if repaired, err := prepare(stripFences(data)); err == nil {
		return repaired
	}
	return data
}
