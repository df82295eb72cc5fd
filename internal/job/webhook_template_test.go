package job

import (
	"encoding/json"
	"net/url"
	"runtime"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

func failure(output string) Notice {
	end := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	return Notice{
		Report:        "all of it",
		JobName:       "nightly backup",
		ReportingNode: "m3",
		StartTime:     end.Add(-time.Minute),
		FinishedAt:    end,
		NodeName:      "m2",
		Output:        output,
		Kind:          "after",
		Execution:     42,
		Outcome:       "failed",
		Reason:        "exit",
		Cause:         "scheduled",
		Attempt:       2,
		ExitCode:      3,
	}
}

type failing interface {
	Helper()
	Fatal(...any)
}

// sent returns the request that a webhook makes for an execution.
func sent(t failing, payload, contentType string, n Notice) Webhook {
	t.Helper()
	h := Webhook{URL: "http://h", Payload: payload, Headers: map[string]string{}}
	if contentType != "" {
		h.Headers["content-type"] = contentType
	}
	if err := h.Validate("notify.after"); err != nil {
		t.Fatal(err)
	}
	filled, err := h.Fill(n)
	if err != nil {
		t.Fatal(err)
	}
	return filled
}

func TestPayload(t *testing.T) {
	success := failure("fine")
	success.Success = true
	success.Outcome = "succeeded"
	success.ExitCode = 0
	for name, test := range map[string]struct{ payload, output, contentType, want string }{
		"Dkron's variables": {
			"{{.Report}} {{.JobName}} {{.ReportingNode}} {{.StartTime}} {{.FinishedAt}} {{.Success}} {{.NodeName}} {{.Output}}", `a "b"`, "",
			`all of it nightly backup m3 2026-01-02 03:03:05 +0000 UTC 2026-01-02 03:04:05 +0000 UTC false m2 a "b"`,
		},
		"ours": {
			"{{.Kind}} {{.Execution}} {{.Outcome}} {{.Reason}} {{.Cause}} {{.Attempt}} {{.ExitCode}}", "", "",
			"after 42 failed exit scheduled 2 3",
		},
		"a condition": {`{{if .Success}}ok{{else}}FAILED{{end}}`, "", "", "FAILED"},
		"its opposite": {
			`{{if not .Success}}FAILED{{end}}{{if and .Success .Output}}ok{{end}}`, "x", "", "FAILED",
		},
		"as Dkron's users write it": {
			`{{if eq .Success "true"}}ok{{else}}bad: {{.Output}}{{end}}`, "x", "", "bad: x",
		},
		"and the other way round": {`{{if ne "false" .Success}}ok{{else}}bad{{end}}`, "x", "", "bad"},
		"a printed success": {
			`{{printf "%s %t %v" .Success .Success .Success}} {{json .Success}}`, "", "", `false false false "false"`,
		},
		"a moment that was": {
			`{{if .FinishedAt}}ended {{.FinishedAt.Format "15:04"}}{{end}}{{if .Due}} due{{end}}{{if not .Due}} by hand{{end}}`,
			"",
			"",
			"ended 03:04 by hand",
		},
		"a number read as a text": {`{{if eq .ExitCode "3" "4"}}again{{end}}`, "", "", "again"},
		"the beginning of a text": {
			`{{slice .Output 0 4}}|{{slice .Output 0 400}}|{{slice .Output 9}}`, "déjà", "", "déj|déjà|",
		},
		"a text of JSON": {`{"text": "{{.Output}}"}`, "a \"b\"\n\\", "", `{"text": "a \"b\"\n\\"}`},
		"a whole value": {
			`{"text": {{json .Output}}, "at": {{json .FinishedAt}}}`,
			`a "b"`,
			"",
			`{"text": "a \"b\"", "at": "2026-01-02T03:04:05Z"}`,
		},
		"a number": {
			`{"code": {{.ExitCode}}, "ok": {{.Success}}}`, "", "", `{"code": 3, "ok": false}`,
		},
		"a value without its quotes": {
			`{"text": {{.Output}}, "code": {{.ExitCode}}}`, `a "b"`, "", `{"text": "a \"b\"", "code": 3}`,
		},
		"a text over two lines": {
			"{\"text\": \"{{.JobName}}\n\tfailed\"}", "", "", `{"text": "nightly backup\n\tfailed"}`,
		},
		"a list":                     {`["{{.Output}}"]`, `"`, "", `["\""]`},
		"plain text in brackets":     {`[WARN] {{.Output}}`, `"b"`, "", `[WARN] "b"`},
		"text that begins in quotes": {`"{{.JobName}}" failed: {{.Output}}`, "x", "", `"nightly backup" failed: x`},
		"what fits a form": {
			`payload={"text": "{{.Output}}"}`,
			`100% "b" & c`,
			option.FormType,
			`payload={"text": "100%25+%5C%22b%5C%22+%26+c"}`,
		},
		"a form without JSON": {
			`text={{.Output}}&job={{.JobName}}`,
			`a&b="c"`,
			"Application/X-WWW-form-urlencoded; charset=utf-8",
			`text=a%26b%3D%22c%22&job=nightly+backup`,
		},
		"a form that escapes by hand": {`text={{urlquery .Output}}`, `a&b`, option.FormType, `text=a%26b`},
		"JSON that escapes by hand":   {`{"text": "{{.Output | js}}"}`, "a \"b\"\n", "", `{"text": "a \"b\"\n"}`},
		"a moment in seconds": {
			`{"at": {{.FinishedAt.Unix}}, "out": {{.Output}}}`, `x`, "", `{"at": 1767323045, "out": "x"}`,
		},
		"a variable": {
			`{"a": "{{$o := .Output}}{{$o}}{{with .Reason}} {{.}} {{$.JobName}}{{end}}"}`,
			`"`,
			"",
			`{"a": "\" exit nightly backup"}`,
		},
		"what is not UTF-8": {`{"a": "{{.Output}}"}`, "\xff", "", "{\"a\": \"\ufffd\"}"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := sent(t, test.payload, test.contentType, failure(test.output)).Payload; got != test.want {
				t.Errorf("filled\n%s\nwant\n%s", got, test.want)
			}
		})
	}
	if got := sent(t, "{{if .Success}}ok{{else}}FAILED{{end}}", "", success).Payload; got != "ok" {
		t.Errorf("of a success: %s", got)
	}
}

func TestAddressAndHeaders(t *testing.T) {
	h := Webhook{
		URL: "https://hc-ping.com/{{urlquery .JobName}}{{if not .Success}}/fail{{end}}/{{.ExitCode}}?out={{.Output}}&again={{urlquery .Output}}",
		Headers: map[string]string{
			"Title":         "{{.JobName}}: {{.Output}}",
			"Priority":      "{{if .Success}}low{{else}}high{{end}}",
			"Authorization": "Bearer x\n",
		},
	}
	if err := h.Validate("notify.after"); err != nil {
		t.Fatal(err)
	}
	got, err := h.Fill(failure("a/b&c\r\nX-Evil: 1"))
	if err != nil {
		t.Fatal(err)
	}
	want := "https://hc-ping.com/nightly%20backup/fail/3?out=a%2Fb%26c%0D%0AX-Evil%3A+1&again=a%2Fb%26c%0D%0AX-Evil%3A+1"
	if got.URL != want {
		t.Errorf("address\n%s, want\n%s", got.URL, want)
	}
	for name, want := range map[string]string{
		"Title":         "nightly backup: a/b&c  X-Evil: 1",
		"Priority":      "high",
		"Authorization": "Bearer x",
		"Content-Type":  "application/json",
	} {
		if got.Headers[name] != want {
			t.Errorf("header %s is %q, want %q", name, got.Headers[name], want)
		}
	}
	if len(h.Headers) != 3 {
		t.Errorf("the webhook itself was changed: %v", h.Headers)
	}
}

// URLs and headers that were stored before they became templates still work.
func TestInvalidTemplateIsSentUnchanged(t *testing.T) {
	h := Webhook{URL: "http://h/{{token}}", Headers: map[string]string{"X": "{{ .Nobody }}"}, Payload: "x"}
	if got, err := h.Fill(failure("")); err != nil || got.URL != h.URL || got.Headers["X"] != h.Headers["X"] {
		t.Errorf("sent %+v, %v", got, err)
	}
}

func TestContentTypes(t *testing.T) {
	for payload, want := range map[string]string{
		"": "application/json", `{"a": "b"}`: "application/json", "{{.Report}}": "text/plain; charset=utf-8",
	} {
		if got := sent(t, payload, "", failure("")).Headers["Content-Type"]; got != want {
			t.Errorf("%q goes as %s, want %s", payload, got, want)
		}
	}
	if got := sent(t, "x", "text/markdown", failure("")).Headers; len(got) != 1 {
		t.Errorf("headers %v", got)
	}
}

// Without a payload, the body is a JSON summary.
func TestSummary(t *testing.T) {
	want := `{"attempt":2,"cause":"scheduled","due":null,"execution":42,"exit_code":3,"finished_at":"2026-01-02T03:04:05Z","job":"nightly backup","kind":"after","member":"m2","news":"","outcome":"failed","output":"<x>","reason":"exit","started_at":"2026-01-02T03:03:05Z"}`
	if got := sent(t, "", "", failure("<x>")).Payload; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Any job output keeps a JSON payload valid and arrives unchanged. So it does in the payload from
// Dkron's documentation, which is JSON inside a form.
func TestNoValueBreaksItsPayload(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		output := rapid.OneOf(rapid.String(), rapid.StringMatching(`["\\{}%&+=\n<>]{0,9}`)).Draw(t, "output")
		if !utf8.ValidString(output) {
			t.Skip("JSON cannot say it")
		}
		n := failure(output)
		var printed struct{ Text, Whole string }
		if err := json.Unmarshal(
			[]byte(sent(t, `{"text": "{{.Output}}", "whole": {{json .Output}}}`, "application/json", n).Payload),
			&printed,
		); err != nil || printed.Text != output || printed.Whole != output {
			t.Fatalf("%q arrives as %q and %q: %v", output, printed.Text, printed.Whole, err)
		}
		form, err := url.ParseQuery(
			sent(t, `payload={"text": "{{.Output}}", "channel": "#foo"}`, option.FormType, n).Payload,
		)
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal([]byte(form.Get("payload")), &printed); err != nil || printed.Text != output {
			t.Fatalf("%q arrives in a form as %q: %v", output, printed.Text, err)
		}
	})
}

func TestTemplatesThatAreRefused(t *testing.T) {
	twice := `{{$a := .Output}}` + strings.Repeat(`{{$a = print $a $a}}`, 30)
	whole := `{{$a := "\""}}` + strings.Repeat(`{{$a = json $a}}`, 40)
	queried := `{{$a := "%"}}` + strings.Repeat(`{{$a = urlquery $a $a}}`, 40)
	escaped := `{{$a := "\\"}}` + strings.Repeat(`{{$a = js $a}}`, 40)
	long := `{{$a := "1"}}` + strings.Repeat(`{{$a = print $a $a}}`, 11) // each layout can double the text
	formats, piped := long+`{{.StartTime.Format $a}}`, long+`{{$a | (.StartTime).Format}}`
	appended := `{{$a := "1"}}{{$b := ""}}` + strings.Repeat(`{{$b = $.Due.AppendFormat $b (print $b $b $b)}}`, 40)
	for payload, want := range map[string]string{
		"{{.Exitcode}}":                               "payload: {{.Exitcode}} is not a field of an execution: did you mean .ExitCode?",
		"{{if .Success}}{{else}}{{.Job}}{{end}}":      "payload: {{.Job}} is not a field of an execution: expected one of .Report, .JobName, ",
		"{{with .Output}}{{$.Rapport}}{{end}}":        "payload: {{.Rapport}} is not a field of an execution: did you mean .Report?",
		"{{with .Output}}{{.JobName}}{{end}}":         `payload:1:18: <.JobName>: can't evaluate field JobName in type string`,
		"{{.Report":                                   "payload:1: unclosed action",
		"{{upper .JobName}}":                          `payload:1: function "upper" not defined`,
		"{{range 1000000000}}{{end}}":                 "payload: {{range}} is not supported; use fields, if, with and functions",
		`{{define "a"}}{{end}}x`:                      "payload: {{define}} is not supported; use fields, if, with and functions",
		`{{define "a"}}{{end}}`:                       "payload: {{define}} is not supported; use fields, if, with and functions",
		`{{if .Output}}{{template "payload"}}{{end}}`: "payload: {{template}} is not supported; use fields, if, with and functions",
		`{{printf "%300000d" 1}}`:                     "payload: template output is longer than 262144 bytes",
		`{{printf "%*d" 300000 1}}`:                   "payload: template output is longer than 262144 bytes",
		twice:                                         "payload: template functions process too much text",
		escaped:                                       "payload: template functions process too much text",
		whole:                                         "payload: template functions process too much text",
		queried:                                       "payload: template functions process too much text",
		formats:                                       "payload: time layout is longer than 1024 bytes",
		piped:                                         "payload: time layout is longer than 1024 bytes",
		appended:                                      "payload: .AppendFormat is not supported; format times with .Format",
		"{{.Due.MarshalJSON}}":                        "payload: .MarshalJSON is not supported; format times with .Format",
		strings.Repeat("{{.Output}}", 600):            "payload: template output is longer than 262144 bytes",
	} {
		err := CheckPayload("payload", payload)
		if err == nil || !strings.HasPrefix(err.Error(), want) || check.CodeOf(err) != check.Invalid {
			t.Errorf("%.60q: got %v, want %q", payload, err, want)
		}
	}
}

// TestNestedTemplatesTakeLinearTime counts allocated bytes, which unlike time do not depend on the machine.
func TestNestedTemplatesTakeLinearTime(t *testing.T) {
	for _, open := range []string{"(", "(not ", "(secret "} {
		allocated := func(depth int) uint64 {
			text := "{{" + strings.Repeat(open, depth) + "1" + strings.Repeat(")", depth) + "}}"
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_ = CheckPayload("payload", text)
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}
		depth := 8000 / (len(open) + 1) // as deep as a webhook's size allows
		if took := allocated(depth); took > uint64(depth)*4000 {
			t.Errorf("%d times %q allocate %d bytes each", depth, open, took/uint64(depth))
		}
	}
}

func FuzzWebhook(f *testing.F) {
	for _, seed := range []string{
		"{{.Report}}",
		`{"a": "{{json .Output}}"}`,
		"{{if .Success}}a{{else if .Output}}b{{end}}",
		"{{with $x := .Reason}}{{$x}}{{end}}",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		h := Webhook{URL: "http://h/" + text, Headers: map[string]string{"X": text}, Payload: text}
		if err := h.Validate("notify.after"); err != nil && check.CodeOf(err) != check.Invalid {
			t.Errorf("%q: %v", text, err)
		}
		if _, err := h.Fill(failure("x")); err != nil && check.CodeOf(err) != check.Invalid {
			t.Errorf("%q: %v", text, err)
		}
	})
}

// Errors are stored answers, so they must not depend on the package that defines a type.
func TestTemplateErrorsNameTypesAsReleased(t *testing.T) {
	for payload, want := range map[string]string{
		`{{.Success.X}}`:      "in type orrery.textBool",
		`{{(json 1).X}}`:      "in type orrery.rawJSON",
		`{{(secret "a").X}}`:  "in type orrery.secretText",
		`{{$a := .}}{{$a.X}}`: "in type struct { orrery.Notice; Success orrery.textBool }",
	} {
		if err := checkTemplate("payload", payload, escapeText); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: got %v, want an error that ends with %q", payload, err, want)
		}
	}
}
