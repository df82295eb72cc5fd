package orrerytest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// startZonedAgent fakes a cluster in a zone, with the job "far" in Tokyo. Without a zone, it refuses to show its
// settings. The result returns the requests so far.
func startZonedAgent(t *testing.T, zone string) (requests func() string) {
	due := time.Date(2027, 7, 1, 6, 0, 0, 0, time.UTC)
	answers := map[string]any{
		"/v1/jobs":       []api.Job{{Name: "far"}},
		"/v1/jobs/far":   api.Job{Name: "far", Timezone: "Asia/Tokyo"},
		"/v1/jobs/near":  api.Job{Name: "near"},
		"/v1/executions": []api.Execution{{Due: due}},
		"/v1/jobs/far/why": api.Why{
			Text:      "It was due at 2027-07-01 06:00:00Z",
			Sentences: [][]api.Piece{{{Text: "It was due at "}, {Text: "2027-07-01 06:00:00Z", At: due}}},
		},
	}
	if zone != "" {
		answers["/v1/cluster/config"] = api.ClusterConfig{Zone: zone}
	}
	var mu sync.Mutex
	var seen strings.Builder
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		query, _ := url.QueryUnescape(r.URL.RawQuery)
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(&seen, "%s %s\n", query, body)
		w.Header().Set("Content-Type", "application/json")
		if answers[r.URL.Path] == nil {
			w.WriteHeader(http.StatusForbidden)
		}
		_ = json.NewEncoder(w).Encode(answers[r.URL.Path])
	}))
	t.Cleanup(server.Close)
	t.Setenv("ORRERY_ADDR", server.URL)
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return seen.String()
	}
}

func TestFlagsSayHowTheyWereRead(t *testing.T) {
	for command, want := range map[string]struct{ says, sends string }{
		"execution list --since 2027-03-01": {
			"is in UTC; for another zone, write '2027-03-01 Europe/Paris'", "from=2027-03-01T00:00:00Z",
		},
		"execution list --since '2027-03-01 Europe/Paris'":  {"", "from=2027-02-28T23:00:00Z"},
		"execution list --since '2027-10-31 02:30:00 CEST'": {"", "from=2027-10-31T00:30:00Z"},
		"execution list --since '2027-10-31 02:30:00 CET'":  {"", "from=2027-10-31T01:30:00Z"},
		"execution list --since 2027-03-01T08:00+01:00":     {"", "from=2027-03-01T07:00:00Z"},
		"execution list --since '2027-03-01 08:00 EST'":     {`ends with "EST"`, ""},
		"execution list --since yesterday":                  {"is in Europe/Paris, the cluster's zone", "from="},
		"execution list --during 2027-03":                   {"in Europe/Paris", "to=2027-03-31T22:00:00Z"},
		"execution list --during March":                     {"last-month", ""},
		"execution list --state 'waiting,Being cancelled'":  {"", "state=queued,backoff,cancelling"},
		"execution list --state stranded":                   {"orrery job attention", ""},
		"execution list --failed":                           {"", "state=failed,lost"},
		"execution list --unrepaired":                       {"orrery execution retry", "state=unrepaired"},
		"logs --until 2027-03-01":                           {"is in UTC", "to=2027-03-01T00:00:00Z"},
		"audit --since 2027-03-01":                          {"is in UTC", "from=2027-03-01T00:00:00Z"},
		"upcoming --from 2027-03-01T08:00":                  {"is in UTC", "from=2027-03-01T08:00:00Z"},
		"job run far --at 2027-03-01T08:00":                 {"is in Asia/Tokyo, the zone of far", "2027-03-01T08:00"},
		"job run far --at '2027-03-01 08:00 UTC'":           {"", "2027-03-01T08:00:00Z"},
		"job run near --at 2027-03-28T02:30":                {"DST skips 2027-03-28 02:30 in Europe/Paris", ""},
		"job disable far --until 2027-03-01":                {"is in Asia/Tokyo", "2027-03-01"},
		"execution why far --due 02:30":                     {"is in Asia/Tokyo", "due=02:30"},
		"pause set p --from 2027-03-01T08:00":               {"the cluster's zone", `"2027-03-01T08:00:00"`},
		"pause set p --until 2027-10-31T02:30":              {"DST repeats", ""},
		"job next --schedule @daily --after 2027-03-01":     {"is in UTC", ""},
	} {
		t.Run(command, func(t *testing.T) {
			requests := startZonedAgent(t, "Europe/Paris")
			words, _ := shellquote.Split(command)
			_, stderr, _ := run(t, "", words...)
			if !strings.Contains(stderr, want.says) || (want.says == "" && strings.Contains(stderr, "note:")) {
				t.Errorf("it says %q, want %q", stderr, want.says)
			}
			if !strings.Contains(requests(), want.sends) {
				t.Errorf("it sends %q, want %q", requests(), want.sends)
			}
		})
	}
}

func TestOnlyATerminalShowsTheClustersZone(t *testing.T) {
	const inUTC = "2027-07-01 06:00:00Z"
	for zone, want := range map[string]string{"Europe/Paris": "2027-07-01 08:00:00 CEST", "UTC": inUTC, "": inUTC} {
		startZonedAgent(t, zone)
		for _, command := range [][]string{{"execution", "list"}, {"execution", "why", "far"}} {
			if got := onScreen(t, command...); !strings.Contains(got, want) {
				t.Errorf("in %q, a terminal shows %q", zone, got)
			}
			if got, _, _ := run(t, "", command...); !strings.Contains(got, inUTC) {
				t.Errorf("in %q, a pipe gets %q", zone, got)
			}
		}
		if got := onScreen(t, "execution", "list", "-o", "json"); !strings.Contains(got, "2027-07-01T06:00:00Z") {
			t.Errorf("in %q, JSON has %q", zone, got)
		}
	}
}
