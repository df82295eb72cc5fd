package yaml_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	yaml11 "go.yaml.in/yaml/v2"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
)

// nasty are strings that parsers tend to misread.
var nasty = rapid.OneOf(
	rapid.SampledFrom([]string{
		"", " ", "~", "null", "Null", "true", "No", "on", "y", "07", "1.10", "1e3", "0x1F", "1_000",
		"12:30:00", "2026-10-25", "+491701234567", ".inf", "=", "<<", "-", "---", "...", "?", ":",
		"*/5 * * * *", "@daily", "%x", "&a", "!b", "`c`", "{{.X}}", "[ -f x ]", "a: b", "a:", "a #b", "#a", "- a",
		"a\tb", "\ta", "a\nb", "a\nb\n", "a\n\n", "\na", " a\nb", "a \nb", "a\n b", "a\r\nb", "a\rb", "'", "\"",
		"'a'", "\"a\"", "a\\", "\\n", "\x00", "\x1b[1m", "\u0085", "\u00a0", "\u2028", "\ufeff", "\ufeffa", "🚀", "“a”",
		"Ünï", "a\n# b", "a\n--- b", "---\na", "a\n...\n", "%YAML 1.2\na", "\u200b",
		"x-y", "\U000e0001", "\ufffe", "\u202ea", "a\\\u2066\n", "- \u2069: ",
	}),
	rapid.StringOf(rapid.SampledFrom([]rune("a0 :#-\n\t'\"\\,[]{}|>&*!%@`~?=\u00a0\r.é"))),
	rapid.String(),
)

// Strings survive the round trip as values, as names and in lists.
func TestStringRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type all struct {
			Text  string                `json:"text"`
			Map   map[string]string     `json:"map"`
			Deep  []map[string][]string `json:"deep"`
			Count int                   `json:"count"`
			Share float64               `json:"share"`
			On    bool                  `json:"on"`
		}
		want := all{
			Text:  nasty.Draw(t, "text"),
			Map:   rapid.MapOfN(nasty, nasty, 0, 3).Draw(t, "map"),
			Deep:  rapid.SliceOfN(rapid.MapOfN(nasty, rapid.SliceOfN(nasty, 0, 2), 0, 2), 0, 2).Draw(t, "deep"),
			Count: rapid.Int().Draw(t, "count"),
			Share: rapid.Float64().Draw(t, "share"),
			On:    rapid.Bool().Draw(t, "on"),
		}
		inJSON, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		var same all // JSON already replaces invalid UTF-8
		if err := json.Unmarshal(inJSON, &same); err != nil {
			t.Fatal(err)
		}
		written, err := yaml.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		for name, data := range map[string][]byte{
			"YAML":            written,
			"JSON":            inJSON,
			"YAML of Windows": []byte("\ufeff" + strings.ReplaceAll(string(written), "\n", "\r\n")),
		} {
			decoded, err := text.Decode(data)
			if err != nil {
				t.Fatalf("%v: %s", err, data)
			}
			read, err := yaml.Parse(decoded)
			if err != nil || len(read) != 1 {
				t.Fatalf("%d documents, %v, of\n%s", len(read), err, data)
			}
			var got all
			if err := read[0].Decode(&got); err != nil {
				t.Fatalf("%v, of\n%s", err, data)
			}
			if diff := cmp.Diff(same, got); diff != "" {
				t.Fatalf("(-want +got):\n%s\nof %s\n%s", diff, name, data)
			}
		}
	})
}

// Bidirectional controls can disguise a command.
func TestBidiControlsAreEscaped(t *testing.T) {
	got, err := yaml.Marshal(map[string]string{"command": "true\n#\u202e never\u2069: x", "k\u2066": "é"})
	if want := "command: \"true\\n#\\u202E never\\u2069: x\"\n\"k\\u2066\": é\n"; err != nil || string(got) != want {
		t.Errorf("%v\ngot  %s\nwant %s", err, got, want)
	}
}

// A YAML 1.1 parser would read on as true and 07 as 7.
func TestOtherParsersReadStrings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := strings.ToValidUTF8(nasty.Draw(t, "text"), "\ufffd")
		written, err := yaml.Marshal(map[string]string{"text": want})
		if err != nil {
			t.Fatal(err)
		}
		var got map[string]any
		if err := yaml11.Unmarshal(written, &got); err != nil || got["text"] != want {
			t.Fatalf("%q became %#v, %v, by\n%s", want, got["text"], err, written)
		}
	})
}

func TestMarshalIsReadable(t *testing.T) {
	type job struct {
		Name     string            `json:"name"`
		Schedule string            `json:"schedule"`
		Config   map[string]string `json:"config"`
		Tags     map[string]string `json:"tags"`
		Needs    []map[string]any  `json:"needs"`
		Starts   *int              `json:"starts"`
	}
	got, err := yaml.Marshal(job{
		Name: "backup", Schedule: "*/5 * * * *", Tags: map[string]string{},
		Config: map[string]string{
			"command": "/bin/backup --all > /dev/null 2>&1",
			"env":     "A=b",
			"head":    "A: b",
			"last":    "A:",
			"note":    "a #b",
			"on":      "07",
			"script":  "set -e\necho 'a: b'\n",
			"tail":    "a \nb",
		},
		Needs: []map[string]any{{"job": "a", "share": 1.5}},
	})
	const want = `name: backup
schedule: "*/5 * * * *"
config:
  command: /bin/backup --all > /dev/null 2>&1
  env: A=b
  head: "A: b"
  last: "A:"
  note: "a #b"
  "on": "07"
  script: |
    set -e
    echo 'a: b'
  tail: "a \nb"
tags: {}
needs:
- job: a
  share: 1.5
starts: null
`
	if diff := cmp.Diff(want, string(got)); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	if got, err := yaml.Marshal(nil); err != nil || string(got) != "null\n" {
		t.Errorf("nothing is %q, %v", got, err)
	}
	if got, err := yaml.Marshal(func() {}); err == nil {
		t.Errorf("a function is %q", got)
	}
}
