package agenda

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func TestWhichDueTimeRepeatsTheLast(t *testing.T) {
	last := time.Date(2027, 4, 28, 8, 0, 0, 0, time.UTC) // a Wednesday
	spec := func(keys string) schedule.Spec {
		var sent api.Job
		if err := json.Unmarshal([]byte(`{"name":"a","command":"true","schedule":`+keys+`}`), &sent); err != nil {
			t.Fatal(err)
		}
		j, err := sent.ToDomain(job.ClusterConfig{})
		if err != nil {
			t.Fatal(err)
		}
		return j.ScheduleSpec(job.ClusterConfig{}, last.AddDate(-1, 0, 0))
	}
	off := func(dates, instead string) string {
		return `,"days":{"except":["` + dates + `"],"instead":"` + instead + `"}`
	}
	for name, c := range map[string]struct{ before, after, want string }{
		"later that day":    {`"0 8 * * *"`, `"0 15 * * *"`, "28 15:00"},
		"another zone":      {`"0 8 * * *"`, `"0 8 * * *","timezone":"America/Los_Angeles"`, "28 15:00"},
		"tonight for today": {`"0 8 * * *"`, `"0 2 * * *","for_date":"previous"`, "29 02:00"},
		"earlier that day":  {`"0 8 * * *"`, `"0 7 * * *"`, ""},
		"a second time":     {`"0 8 * * *"`, `"0 8,15 * * *"`, ""},
		"it was hourly":     {`"@hourly"`, `"0 15 * * *"`, ""},
		"once more":         {`"@at 2027-04-28T08:00:00Z"`, `"@at 2027-04-28T15:00:00Z"`, ""},
		"another weekday":   {`"0 8 * * WED"`, `"0 8 * * THU"`, ""},
		"no holiday":        {`"0 8 * * THU"` + off("04-29", "previous"), `"0 8 * * THU"`, "29 08:00"},
		"a shorter holiday": {
			`"0 8 * * FRI"` + off("04-29..04-30", "previous"), `"0 8 * * FRI"` + off("04-30", "previous"), "29 08:00",
		},
		"a belated holiday":    {`"0 8 * * WED"`, `"0 8 * * WED"` + off("04-28", "next"), "29 08:00"},
		"daily, no holiday":    {`"0 8 * * *"` + off("04-29", "previous"), `"0 8 * * *"`, ""},
		"the last working day": {`"0 8 LW * *"` + off("04-29..04-30", "skip"), `"0 8 LW * *"`, "30 08:00"},
		"other chosen dates":   {`"0 8 * * *","days":{"only":["04-28"]}`, `"0 8 * * *","days":{"only":["04-30"]}`, ""},
	} {
		got := ""
		if due := schedule.Repeat(spec(c.before), spec(c.after), last, last.Add(4*time.Hour)); !due.IsZero() {
			got = due.Format("02 15:04")
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
