package client_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/client"
)

func TestFindExecutions(t *testing.T) {
	since := time.Date(2027, 3, 2, 8, 0, 0, 1, time.UTC)
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if want := "before=12&from=2027-03-02T08%3A00%3A00.000000001Z&job=a&key=k&limit=100&param%5Bn%5D=1&state=failed%2Clost"; r.URL.RawQuery != want {
			t.Errorf("the query is %s, want %s", r.URL.RawQuery, want)
		}
		w.Header().Set("X-Orrery-More", "7")
		w.Header().Set("X-Orrery-Complete-Since", since.Format(time.RFC3339Nano))
		fmt.Fprint(w, `[{"id":"9","booking":"k","values":[{"name":"n","text":"1"}]}]`)
	}))
	defer member.Close()
	c, err := client.New(member.URL, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	page, err := c.FindExecutions(t.Context(), client.ExecutionQuery{
		Job:    "a",
		From:   since,
		States: []string{"failed", "lost"},
		Key:    "k",
		Params: map[string]string{"n": "1"},
		Before: "12",
	})
	if err != nil || len(page.Executions) != 1 || page.Executions[0].ID != "9" ||
		page.More != "7" || !page.CompleteSince.Equal(since) {
		t.Errorf("the page is %+v (%v)", page, err)
	}
}
