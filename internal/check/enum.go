package check

import "fmt"

// Enum holds the names of an enumeration, in the order of its values. The API, the command
// line, the log and traces all use these names; the numbers are internal.
type Enum[W ~uint8] struct {
	Field   string       // the field in job definitions
	Names   []string     // by value
	Aliases map[string]W // accepted but never written
}

// Text returns the name of w. A value without one is shown as a number.
func (v *Enum[W]) Text(w W) string {
	if v.Check(w) != nil {
		return fmt.Sprintf("%s(%d)", v.Field, uint8(w))
	}
	return v.Names[w]
}

// Marshal returns the name of w, or the error of Check.
func (v *Enum[W]) Marshal(w W) ([]byte, error) {
	if err := v.Check(w); err != nil {
		return nil, err
	}
	return []byte(v.Names[w]), nil
}

// Unmarshal parses a name or an alias, and leaves *w unchanged on error. The empty text is the
// zero value, for a field that was not given.
func (v *Enum[W]) Unmarshal(w *W, text []byte) error {
	if len(text) == 0 {
		*w = 0
		return nil
	}
	for i, t := range v.Names {
		if t == string(text) {
			*w = W(i)
			return nil
		}
	}
	if alias, ok := v.Aliases[string(text)]; ok {
		*w = alias
		return nil
	}
	return Valuef(v.Field, "%s: expected %s", Quote(string(text)), OrList(v.Names))
}

// Check rejects a value without a name.
func (v *Enum[W]) Check(w W) error {
	if int(w) < len(v.Names) {
		return nil
	}
	return Valuef(v.Field, "%d: expected %s", uint8(w), OrList(v.Names))
}
