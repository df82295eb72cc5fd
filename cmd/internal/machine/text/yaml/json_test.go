package yaml

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// seen is a value in comparable form.
type seen struct {
	Kind   Kind
	At     string
	Text   string
	Quoted bool
	Inner  []seen
}

func see(v *Value) seen {
	s := seen{Kind: v.Kind, At: v.Position.String(), Text: v.Text, Quoted: v.Quoted}
	if v.None() {
		s.Text = ""
	}
	for i := range v.items {
		s.Inner = append(s.Inner, see(&v.items[i]))
	}
	return s
}

// Both parsers find the same values at the same positions.
func TestJSONIsYAML(t *testing.T) {
	var values func(depth int) *rapid.Generator[any]
	values = func(depth int) *rapid.Generator[any] {
		plain := []*rapid.Generator[any]{
			rapid.StringMatching(`[a-zü :#]{0,6}`).AsAny(),
			rapid.IntRange(-9, 99).AsAny(),
			rapid.Bool().AsAny(),
			rapid.Just[any](nil),
		}
		if depth > 0 {
			plain = append(plain,
				rapid.SliceOfN(values(depth-1), 0, 3).AsAny(),
				rapid.MapOfN(rapid.StringMatching(`[a-zü]{1,5}`), values(depth-1), 0, 3).AsAny(),
			)
		}
		return rapid.OneOf(plain...)
	}
	rapid.Check(t, func(t *rapid.T) {
		value := values(3).Draw(t, "value")
		data, err := json.Marshal([]any{value, value})
		if rapid.Bool().Draw(t, "several lines") {
			data, err = json.MarshalIndent([]any{value, value}, "", "  ")
		}
		if err != nil {
			t.Fatal(err)
		}
		asJSON, err := ParseJSON(data)
		if err != nil || len(asJSON) != 1 {
			t.Fatalf("%s: %v", data, err)
		}
		asYAML, err := parseYAML(data, 1<<20)
		if err != nil || len(asYAML) != 1 {
			t.Fatalf("%s: %v", data, err)
		}
		if diff := cmp.Diff(see(&asYAML[0]), see(&asJSON[0])); diff != "" {
			t.Fatalf("%s (-YAML +JSON):\n%s", data, diff)
		}
	})
}

func TestLevelsAreBounded(t *testing.T) {
	nested := func(levels int) []byte {
		return []byte(strings.Repeat("[", levels) + "1" + strings.Repeat("]", levels))
	}
	for name, parse := range map[string]func([]byte) ([]Value, error){
		"JSON": ParseJSON, "YAML": func(data []byte) ([]Value, error) { return parseYAML(data, 1<<20) },
	} {
		if _, err := parse(nested(maxDepth)); err != nil {
			t.Errorf("%s of %d levels: %v", name, maxDepth, err)
		}
		if _, err := parse(nested(maxDepth + 2)); err == nil || !strings.Contains(err.Error(), "levels") {
			t.Errorf("%s of %d levels: %v", name, maxDepth+2, err)
		}
	}
}
