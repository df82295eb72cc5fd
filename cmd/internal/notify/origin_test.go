package notify

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestMessagesNameTheOriginOfARunThatIsGone(t *testing.T) {
	n := example(job.NewsFailure, "m1")
	n.Record.Booking = "file-" + strings.Repeat("0", 32)
	n.Record.Source = "/in/<!here>\n.csv"
	n.Record.Given = &orrerypb.Values{
		Plain:  map[string]string{"who": "a \"b\"\n"},
		Sealed: map[string][]byte{"pin": nil},
	}
	r := &report{Notice: noticeOf(n, nil, "m1")}
	r.Values = valuesOf(n, nil)
	var chat struct{ Text string }
	_ = json.Unmarshal([]byte(slack(Service{}, r.message("")).Payload), &chat)
	want := "File: /in/&lt;!here&gt; .csv\nValues: pin=" + option.Redacted + `, who="a \"b\"\n"`
	if !strings.Contains(chat.Text, want) {
		t.Errorf("got %q, want %q", chat.Text, want)
	}
	values := `{"pin":"` + option.Redacted + `","who":"a \"b\"\n"}`
	for template, want := range map[string]string{
		"":                        `"values":` + values,
		`{"v": {{json .Values}}}`: values,
		`{"t": "{{.Values.who}}|{{.Values.none}}|{{.File}}"}`: `"a \"b\"\n||/in/<!here>\n.csv"`,
	} {
		got, err := (job.Webhook{Payload: template}).Fill(r.Notice)
		if err != nil || !strings.Contains(got.Payload, want) {
			t.Errorf("%s: got %s, %v; want %s", template, got.Payload, err, want)
		}
	}
}

func TestMessagesNameTheDate(t *testing.T) {
	r := &report{Notice: job.Notice{JobName: "ledger", Outcome: "failed", Date: "2026-11-03"}}
	m := r.message("")
	for _, text := range []string{slack(Service{}, m).Payload, m.body(), r.line()} {
		if !strings.Contains(text, r.Date) {
			t.Errorf("no date in %s", text)
		}
	}
}
