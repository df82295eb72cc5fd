package yaml_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

// shown formats values on one line, with quotes around strings that were quoted.
func shown(v *yaml.Value) string {
	var parts []string
	switch v.Kind {
	case yaml.List:
		for _, item := range v.Items() {
			parts = append(parts, shown(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case yaml.Map:
		for name, value := range v.Pairs() {
			parts = append(parts, shown(name)+": "+shown(value))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	if v.Quoted {
		return fmt.Sprintf("%q", v.Text)
	}
	return v.Text
}

func parse(t *testing.T, name, data string) (string, error) {
	t.Helper()
	decoded, err := text.Decode([]byte(data))
	if err != nil {
		t.Fatal(err)
	}
	read := yaml.Parse
	if name == "a.json" {
		read = yaml.ParseJSON
	}
	all, err := read(decoded)
	var parts []string
	for i := range all {
		parts = append(parts, shown(&all[i]))
	}
	return strings.Join(parts, " "), text.In(name, err)
}

func TestParse(t *testing.T) {
	for name, c := range map[string]struct{ data, want string }{
		"nothing between two": {"a: 1\n---\n# none\n---\n---\nb: 2\n...\n---\n~\n", "{a: 1} {b: 2}"},
		"nothing at all":      {"# none\n", ""},
		"scalars as they stand": {
			"[07, 1.10, 2026.10, +49170, 1_000, 0x1F, 12:30:00, 2026-10-25, on, ~, 1e3]",
			"[07, 1.10, 2026.10, +49170, 1_000, 0x1F, 12:30:00, 2026-10-25, on, ~, 1e3]",
		},
		"tabs within text": {
			"a: b\tc\nd: 'e\tf'\ng: \"h\ti\"\nsu:\tbob\n", "{a: b\tc, d: \"e\\tf\", g: \"h\\ti\", su: bob}",
		},
		"a text over two lines": {"a: \"one\r\n  two\"\r\nb: one\r\n  two\r\n", `{a: "one two", b: one two}`},
		"a command over lines": {
			"a: run \\\n  --x \\\n  --y\nb: >\n  run\\\n  x\\ y\nc: |\n  run \\\n  --x\nd: \"a\\\n  b\"\ne: x\\ y\n",
			"{a: run  --x  --y, b: \"run x\\\\ y\\n\", c: \"run \\\\\\n--x\\n\", d: \"ab\", e: x\\ y}",
		},
		"lines of their own": {"a: |\r\n  one\r\n  two\r\n", `{a: "one\ntwo\n"}`},
		"merge keys": {
			"a: &a {x: 1, y: 2}\nb: {<<: *a, y: 3}\nc:\n  <<: [*a, {y: 4, z: 5}]\n",
			"{a: {x: 1, y: 2}, b: {y: 3, x: 1}, c: {x: 1, y: 2, z: 5}}",
		},
		"anchors in later documents": {
			"x-defaults: &a {x: 1}\n---\n<<: *a\nb: &b t\n---\n- *b\n- <<: *a\n",
			"{x-defaults: {x: 1}} {b: t, x: 1} [t, {x: 1}]",
		},
		"versions": {
			"%YAML 1.2\n---\na: 1\n...\n%YAML 1.1\n%TAG ! tag:x,2000:\n---\nb: |\n %YAML\n", `{a: 1} {b: "%YAML\n"}`,
		},
		"the blanks of a web page": {
			"a:\n\u00a0 b:\u00a0c d\u00a0\n\u00a0\u00a0e: f\ng:\n-\u00a0h\n", "{a: {b: c d, e: f}, g: [h]}",
		},
		"Markdown":         {"\n```yaml\na: 1\n```\n", "{a: 1}"},
		"JSON in Markdown": {"```json\n{\"a\": 1}\n```", `{"a": 1}`},
		"JSON": {
			`[{"a": "\ud83d\ude00\/", "b": [1.10, true, null]}, {}]`, `[{"a": "😀/", "b": [1.10, true, ]}, {}]`,
		},
		"a JSON value a line":            {"{\"a\": 1}\n\n{\"b\": 2}\nnull\n", `{"a": 1} {"b": 2}`},
		"YAML that looks like JSON":      {`{"a": b, c: [d, "e",], }`, `{"a": b, c: [d, "e"]}`},
		"a comment behind a quoted text": {"a: 'b' # it's\nc: don't # do\n", `{a: "b", c: don't}`},
		"a tagged string":                {"a: !!str 07\nb: !!int 7\n", `{a: "07", b: 7}`},
	} {
		if got, err := parse(t, "a.yml", c.data); err != nil || got != c.want {
			t.Errorf("%s: %s, %v\nwant %s", name, got, err, c.want)
		}
	}
}

func TestErrorsHavePositionAndAdvice(t *testing.T) {
	for name, c := range map[string]struct{ data, err string }{
		"an alias that is a schedule": {
			"# a\r\n# b\r\nname: x\r\nschedule: */5 * * * *\r\n",
			`a.yml:4:11: a string that starts with * must be quoted as a whole: "*/5 * * * *"`,
		},
		"short, too": {
			"- */5\n", `a.yml:1:3: a string that starts with * must be quoted as a whole: "*/5"`,
		},
		"with a comment": {
			"schedule: */5 * * * * # every five\n",
			`a.yml:1:11: a string that starts with * must be quoted as a whole: "*/5 * * * *"`,
		},
		"in a list": {
			"a: [*/5 * * * *]\n", "a.yml:1:10: a string that starts with * or & needs quotes",
		},
		"a descriptor": {
			"schedule: @daily\n", `a.yml:1:11: a string that starts with @ must be quoted as a whole: "@daily"`,
		},
		"a denial": {
			"command: ! grep x y\n", `a.yml:1:10: a string that starts with ! must be quoted as a whole: "! grep x y"`,
		},
		"a test": {
			"command: [ -f \"x\" ] && y\n",
			`a.yml:1:10: a string that starts with [ must be quoted as a whole: '[ -f "x" ] && y'`,
		},
		"a redirection": {
			"command: > /dev/null x\n",
			`a.yml:1:10: a string that starts with > must be quoted as a whole: "> /dev/null x"`,
		},
		"a program with a blank": {
			"a: 1\ncommand: \"/opt/my prog\" -x 'y'\nb: 2\n",
			`a.yml:2:10: a string that continues after its quotes must be quoted as a whole: '"/opt/my prog" -x ''y'''`,
		},
		"a colon": {
			"command: echo a: b\n",
			`a.yml:1:10: a string with a colon followed by a space must be quoted as a whole: "echo a: b"`,
		},
		"in a map in one line": {"a: {b: @x}\n", "a.yml:1:8: a string that starts with @ needs quotes"},
		"a tab":                {"a:\n\tb: 1\n", "a.yml:2:1: this line is indented with a tab: use spaces"},
		"a tab behind blanks": {
			"a:\n  b: 1\n  \tc: 1\n", "a.yml:3:3: this line is indented with a tab: use spaces",
		},
		"a harmless tab": {"{a: 1,\n\tb: @x}\n", "a.yml:2:5: a string that starts with @ needs quotes"},
		"an invalid level": {
			"a: 1\n b: 2\n", "a.yml:2:3: unexpected name: value: is the line indented like those around it?",
		},
		"a list behind its name": {"a: - b\n", "a.yml:1:4: unexpected list item: start a new line with the -"},
		"less than before": {
			"- a: 1\n  b: 1\n c: 1\n", "a.yml:3:2: expected name: value, indented like the lines before it",
		},
		"no colon": {
			"name: a\nschedule daily\nb: 1\n", "a.yml:2:1: expected a colon and a space after the name",
		},
		"a quote": {"a: 1\nb: 'x\nc: 1\n", "a.yml:2:4: the quote is not closed"},
		"a brace": {
			"a: {b: 1, c: {d: 1}\ne: 1\n", "a.yml:1:4: the bracket is not closed or a comma is missing",
		},
		"a path of Windows": {
			`a: "C:\dir"`, `a.yml:1:7: unknown escape in double quotes: write \\ or use single quotes`,
		},
		"twice":                     {"a: 1\nb: 2\na: 3\n", "a.yml:3:1: a is set twice, first on line 1"},
		"twice in JSON":             {"{\"a\": 1,\n \"a\": 2}", "a.yml:2:2: a is set twice, first on line 1"},
		"no blank in a map":         {"tags: {role:web}", "a.yml:1:8: role:web: expected a space after the colon"},
		"a # that is not a comment": {"a: grep -v ' #' f", "a.yml:1:4: grep -v ': the string ends here because # after a space starts a comment: put the whole string in quotes"},
		"quotes of a letter": {
			"a: “b c”", "a.yml:1:4: “b c”: curly quotes are part of the string: use \" or '",
		},
		"a tag": {
			"a: !secret b", `a.yml:1:4: a string that starts with ! must be quoted as a whole: "!secret b"`,
		},
		"an invisible character": {
			"a: b\x07", `a.yml:1:5: the character U+0007 is not allowed here: remove it or write "\u0007" in quotes`,
		},
		"a comment in the second text": {
			"a: echo \"x y\" 'b # c'",
			"a.yml:1:4: echo \"x y\" 'b: the string ends here because # after a space starts a comment: put the whole string in quotes",
		},
		"nothing to merge":           {"<<: x", "a.yml:1:5: <<: expected a map, such as *defaults"},
		"nothing to merge in a list": {"<<: [{a: 1}, x]", "a.yml:1:14: <<: expected maps"},
		"a tag in a list": {
			"a: [!b c]", "a.yml:1:5: unknown tag !b: a string that starts with ! needs quotes",
		},
		"a list as a name": {
			"? [a]\n: b", "a.yml:1:3: a list or a map instead of a name: a string that starts with [ or { needs quotes",
		},
		"itself":                  {"a: &a [*a]", "a.yml:1:8: *a refers to a value that contains it"},
		"JSON with a comment":     {"{\"a\": 1 // b\n}", "a.yml:1:9: JSON has no comments"},
		"a comma on its own line": {"{\"a\": 1\n,\n\"a\": 2}", "a.yml:3:1: a is set twice, first on line 1"},
		"half of JSON": {
			"[{\"a\": 1},\n{\"b", "a.yml:2:4: unexpected end: a bracket or a quote is not closed",
		},
		"half of the second value": {
			"{\"a\": 1}\n{\"b\": x}", "a.yml:2:7: invalid character 'x' looking for beginning of value",
		},
		"JSON without a comma": {
			`[{"a": 1} {"b": 1}]`, "a.yml:1:11: invalid character '{' after array element",
		},
	} {
		_, err := parse(t, "a.yml", c.data)
		if err == nil || err.Error() != c.err || check.CodeOf(err) != check.Invalid {
			t.Errorf("%s: %v\nwant %s", name, err, c.err)
		}
	}
	for data, want := range map[string]string{
		`{"a": 1,}`: "a.json:1:9: unexpected comma after the last value",
		`{a: 1}`:    "a.json:1:2: invalid character 'a' looking for beginning of object key string",
		"a: 1":      "a.json:1:1: invalid character 'a' looking for beginning of value",
	} {
		if _, err := parse(t, "a.json", data); err == nil || err.Error() != want {
			t.Errorf("%s: %v\nwant %s", data, err, want)
		}
	}
}

// Invisible characters are rejected, and their neighbors in Unicode are not.
func TestInvisibleCharacters(t *testing.T) {
	for text, want := range map[string]bool{
		"\x00\x08\x0b\x1f\x7f\u0080\u009f\u2028\u2029\ufffe\uffff": false,
		"\t ~\u00a0\u2027\u202a\ufffd\U00010000":                   true,
	} {
		for _, r := range text {
			if _, err := yaml.Parse([]byte("a: b" + string(r) + "c")); (err == nil) != want {
				t.Errorf("%U: %v", r, err)
			}
		}
	}
}

// The billion laughs attack fails.
func TestAliasExpansionIsBounded(t *testing.T) {
	lists, maps := "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n", "a0: &a0 {x: 1}\n"
	for i := range 30 {
		lists += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d, *a%[2]d, *a%[2]d]\n", i+1, i)
		maps += fmt.Sprintf("a%d: &a%[1]d {b: *a%d, c: *a%[2]d, d: *a%[2]d}\n", i+1, i)
	}
	for _, data := range []string{lists, maps} {
		_, err := parse(t, "a.yml", data)
		if err == nil || !strings.Contains(err.Error(), "aliases and merge keys expand to too much text") {
			t.Errorf("%v", err)
		}
	}
	if _, err := parse(t, "a.yml", strings.Repeat("[", 5000)); err == nil {
		t.Error("five thousand levels were read")
	}
	if _, err := parse(t, "a.json", strings.Repeat("[", 5000)); err == nil {
		t.Error("five thousand levels of JSON were read")
	}
	many := "x-d: &d {a: 1, b: 2, c: 3, d: 4, e: 5}\njobs:\n" + strings.Repeat("- <<: *d\n  f: 6\n", 10_000)
	if _, err := parse(t, "a.yml", many); err != nil {
		t.Errorf("defaults of many jobs: %v", err)
	}
}

type span time.Duration

func (s *span) UnmarshalText(data []byte) error {
	d, err := time.ParseDuration(string(data))
	*s = span(d)
	return err
}

type raw []byte

func (r *raw) UnmarshalJSON(data []byte) error { *r = append(raw{}, data...); return nil }

type options map[string]string

func (o *options) UnmarshalJSON(data []byte) error { (*o) = options{"": string(data)}; return nil }

type record struct {
	Name   string                       `json:"name"`
	Owner  string                       `json:"owner"`
	Count  int                          `json:"count"`
	Small  uint8                        `json:"small"`
	Large  uint64                       `json:"large"`
	Share  float64                      `json:"share"`
	On     bool                         `json:"on"`
	Tags   map[string]string            `json:"tags"`
	More   map[string]map[string]string `json:"more"`
	List   []string                     `json:"list"`
	Below  *record                      `json:"below"`
	For    span                         `json:"for"`
	Raw    raw                          `json:"raw"`
	Config options                      `json:"config"`
	//lint:ignore U1000 no file may set it
	hidden int
}

func decode(t *testing.T, data string) (r record, err error) {
	t.Helper()
	all, err := yaml.Parse([]byte(data))
	if err != nil || len(all) != 1 {
		t.Fatalf("%q: %d documents, %v", data, len(all), err)
	}
	return r, text.In("a.yml", all[0].Decode(&r))
}

func TestDecodeKeepsSpelling(t *testing.T) {
	for data, want := range map[string]record{
		"name: 2026.10":                  {Name: "2026.10"},
		"{Name: 07, owner: on, x-y: {}}": {Name: "07", Owner: "on"},
		"{name: ~, owner: null}":         {},
		"{name: 'null', owner: Null}":    {Name: "null", Owner: "Null"},
		"tags: {rack: 07, phone: +491701234567, version: 1.10, on: 1e3, hex: 0x1F, none: ~, null: null, big: 1_000, at: 12:30:00, day: 2026-10-25, empty: }": {Tags: map[string]string{
			"rack": "07", "phone": "+491701234567", "version": "1.10", "on": "1e3", "hex": "0x1F", "none": "~",
			"null": "null", "big": "1_000", "at": "12:30:00", "day": "2026-10-25", "empty": ""}},
		"more: {log: , files: {forward: yes}}": {
			More: map[string]map[string]string{"log": nil, "files": {"forward": "yes"}},
		},
		"list: [07, on, '']":                         {List: []string{"07", "on", ""}},
		"below: {below: {for: 1h30m}}":               {Below: &record{Below: &record{For: span(90 * time.Minute)}}},
		"{below: ~, list: ~, tags: , more: null}":    {},
		"{count: 1_000, small: 0x1F, share: 1_0.5}":  {Count: 1000, Small: 31, Share: 10.5},
		"{count: 1e3, small: 007, share: 1e-1}":      {Count: 1000, Small: 7, Share: 0.1},
		"{count: -0o17, small: 08, on: Yes}":         {Count: -15, Small: 8, On: true},
		"{count: '3', on: off, share: +2}":           {Count: 3, Share: 2},
		"{count: 3.0, on: 'true'}":                   {Count: 3, On: true},
		"raw: [07, 1.10, true, yes, ~, '1', {a: 1}]": {Raw: raw(`["07",1.10,true,"yes",null,"1",{"a":1}]`)},
		"config: {a: 1.10, b: ~, c: {d: 1, e: f}}":   {Config: options{"": `{"a":1.10,"b":null,"c":{"d":1,"e":"f"}}`}},
	} {
		got, err := decode(t, data)
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(record{})); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", data, err, diff)
		}
	}
}

func TestDecodeErrors(t *testing.T) {
	for data, want := range map[string]string{
		"name: a\nnmae: b":                `a.yml:2:1: unknown field "nmae": did you mean name?`,
		"below: {tagz: {}}":               `a.yml:1:9: unknown field "tagz": did you mean tags?`,
		"colour: red":                     `a.yml:1:1: unknown field "colour"`,
		"hidden: 1":                       `a.yml:1:1: unknown field "hidden"`,
		"{name: a, Name: b}":              "a.yml:1:11: name is set twice",
		"count: many":                     `a.yml:1:8: count: "many": expected a whole number`,
		"count: 010":                      `a.yml:1:8: count: "010": expected a whole number without a leading zero`,
		"count: 1.5":                      `a.yml:1:8: count: "1.5": expected a whole number`,
		"count: 12:30":                    `a.yml:1:8: count: "12:30": expected a whole number`,
		"count: 99999999999999999999":     `a.yml:1:8: count: "99999999999999999999": expected a whole number`,
		"small: 256":                      `a.yml:1:8: small: "256": expected a whole number from 0`,
		"small: -1":                       `a.yml:1:8: small: "-1": expected a whole number from 0`,
		"large: -1":                       `a.yml:1:8: large: "-1": expected a whole number from 0`,
		"share: .inf":                     `a.yml:1:8: share: ".inf": expected a number such as 1.5`,
		"share: 1,5":                      `a.yml:1:8: share: "1,5": expected a number such as 1.5`,
		"on: maybe":                       `a.yml:1:5: on: "maybe": expected true or false`,
		"on: [true]":                      `a.yml:1:5: on: a list: expected true or false`,
		"name: [ -f x ]":                  "a.yml:1:7: name: a list: expected a string; quotes are needed if it starts with [ or { or contains a colon and a space",
		"tags: web":                       `a.yml:1:7: tags: "web": expected fields such as name: value`,
		"tags: {a: [b]}":                  "a.yml:1:11: tags.a: a list: expected a string; quotes are needed if it starts with [ or { or contains a colon and a space",
		"list: a":                         `a.yml:1:7: list: "a": expected a list`,
		"list:\n- a\n- {b: c}":            "a.yml:3:3: list[1]: a map: expected a string; quotes are needed if it starts with [ or { or contains a colon and a space",
		"below:\n  below:\n    for: soon": `a.yml:3:10: below.below.for: time: invalid duration "soon"`,
		"for: {a: b}":                     "a.yml:1:6: for: a map: expected a single string",
		"- name: a":                       "a.yml:1:1: a list: expected fields such as name: value",
	} {
		if _, err := decode(t, data); err == nil || err.Error() != want || check.CodeOf(err) != check.Invalid {
			t.Errorf("%s: %v\nwant %s", data, err, want)
		}
	}
}

// All errors are reported, up to a limit, and the rest is decoded.
func TestDecodeAll(t *testing.T) {
	const most = 100
	for times, want := range map[int][2]int{1: {2, 1}, most: {most, most}} {
		data := "name: a\ncount: x\nlist: [[], b" + strings.Repeat(", []", times-1) + "]\n"
		for i := range times {
			data += fmt.Sprintf("odd%d: 1\n", i)
		}
		all, err := yaml.Parse([]byte(data + "owner: b\n"))
		if err != nil {
			t.Fatal(err)
		}
		var r record
		report := all[0].DecodeAll(&r)
		wrong, unknown := report.Errors, report.Unknown
		if len(wrong) != want[0] || len(unknown) != want[1] || r.Name != "a" || r.Owner != "b" || r.List[1] != "b" {
			t.Errorf("%d errors and %d unknown fields are reported, want %v; read %+v",
				len(wrong), len(unknown), want, r)
		}
	}
	all, err := yaml.Parse([]byte("[a]"))
	if err != nil {
		t.Fatal(err)
	}
	if wrong := all[0].DecodeAll(new(record)).Errors; len(wrong) != 1 {
		t.Errorf("a list instead of a struct gives %v", wrong)
	}
}

// Only positions on the first line shift to the right.
func TestParseJSONAt(t *testing.T) {
	list, err := yaml.ParseJSONAt([]byte("[1,\n 2]"), text.Position{Line: 5, Column: 10})
	if err != nil {
		t.Fatal(err)
	}
	got := []text.Position{list.Position}
	for _, item := range list.Items() {
		got = append(got, item.Position)
	}
	diff := cmp.Diff([]text.Position{{Line: 5, Column: 10}, {Line: 5, Column: 11}, {Line: 6, Column: 2}}, got)
	if diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Any input is either parsed, or rejected with a position.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{
		"a: &a {b: *a}", "<<: [{a: 1}]", "? [a]\n: b", "- - -\n---\n<<: {}", "{\"a\": [1, \"\\ud800\"]}",
		"%YAML 1\n---\n", "a: |2-\n   b\n", "\"\\x", "*a: b", "a: !b", "[", "{a: \"b\" c}", "- @", "'", "a: >\n\tb",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data string) {
		decoded, err := text.Decode([]byte(data))
		if err != nil {
			return
		}
		all, err := yaml.Parse(decoded)
		if err != nil && !strings.HasPrefix(err.Error(), "line ") {
			t.Errorf("%q: %v", data, err)
		}
		for i := range all {
			_ = all[i].Decode(new(record))
		}
	})
}
