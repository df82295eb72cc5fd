package worker

import (
	"bytes"
	"io"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// holds is the variable with the megabytes that the rehearsal process allocates at its start.
const holds = "ORRERY_HOLDS"

// TestMain acts as the rehearsal process if it is started as one. It exits early if it is given a
// secret.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == Command {
		megabytes, _ := strconv.Atoi(os.Getenv(holds))
		held := make([]byte, megabytes<<20)
		order, err := io.ReadAll(os.Stdin)
		if err != nil || bytes.Contains(order, []byte("secret")) || Serve(bytes.NewReader(order), os.Stdout) != nil {
			os.Exit(1)
		}
		runtime.KeepAlive(held)
		return
	}
	os.Exit(m.Run())
}

// shop is a day on which dumps take all slots at 02:00, and shipping waits.
func shop() rehearse.Rehearsal {
	from := time.Date(2027, time.March, 9, 0, 0, 0, 0, time.UTC)
	day := rehearse.Rehearsal{
		From:    from,
		To:      from.Add(4 * time.Hour),
		Late:    time.Minute,
		Members: []rehearse.Member{{Name: "db1", Server: true, Slots: 2}},
	}
	const secret = "secret"
	for _, name := range []string{"dump-a", "dump-b"} {
		day.Jobs = append(day.Jobs, rehearse.Job{Takes: 20 * time.Minute, Job: job.Job{
			Name:           name,
			Schedule:       "0 0 2 * * *",
			Executor:       "shell",
			ExecutorConfig: map[string]string{"command": secret},
			Metadata:       map[string]string{"a": secret},
			Processors:     map[string]map[string]string{"log": {"a": secret}},
			Notify:         job.Notify{After: job.Webhook{URL: secret}},
		}})
	}
	day.Jobs = append(day.Jobs, rehearse.Job{
		Takes: time.Second,
		Job: job.Job{
			Name:           "ship",
			Schedule:       "0 */5 * * * *",
			Executor:       "shell",
			ExecutorConfig: map[string]string{"command": secret},
			StartDeadline:  time.Hour,
			Retry:          job.Retry{Max: 2},
		},
	})
	return day
}

func TestSameAnswerAsInProcess(t *testing.T) {
	day := shop()
	before := day
	before.Jobs = before.Jobs[2:]
	var parts []float64
	answer, err := Run(
		t.Context(),
		Order{Day: day, Before: &before, Zone: "Europe/Berlin"},
		func(part float64) { parts = append(parts, part) },
	)
	if err != nil {
		t.Fatal(err)
	}
	report, err := day.Run(1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if answer.Runs != report.Runs || answer.Late != report.Late || answer.Late == 0 {
		t.Errorf("%d of %d runs are late, expected %d of %d", answer.Late, answer.Runs, report.Late, report.Runs)
	}
	if !strings.Contains(answer.Sentence, "from 03:00 to 03:20") {
		t.Errorf("the sentence is not in the time of Berlin: %s", answer.Sentence)
	}
	if answer.Before == nil || answer.Before.Late != 0 ||
		answer.Jobs[0].Name != "ship" || answer.Jobs[0].Before.Late != 0 {
		t.Errorf("without the dumps nothing is late, but it says %+v", answer.Before)
	}
	if len(parts) == 0 || parts[len(parts)-1] != 1 {
		t.Errorf("progress: %v, expected it to end with 1", parts)
	}
}

func TestInvalidOrders(t *testing.T) {
	good := shop()
	bad := shop()
	long := shop()
	bad.Jobs[0].Schedule = "nonsense"
	long.To = long.From.AddDate(1, 0, 0)
	for want, c := range map[string]struct {
		order Order
		holds string
	}{
		"nonsense":                         {Order{Day: bad, Zone: "UTC"}, ""},
		"Atlantis":                         {Order{Day: good, Zone: "Atlantis"}, ""},
		"needs more than 400 MB of memory": {Order{Day: long, Zone: "UTC"}, "500"},
	} {
		t.Setenv(holds, c.holds)
		_, err := Run(t.Context(), c.order, func(float64) {})
		if check.CodeOf(err) != check.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want an invalid one that says %s", err, want)
		}
	}
}
