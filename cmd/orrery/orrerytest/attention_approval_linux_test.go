package orrerytest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestAQuestionIsSentListedAndExplained_long(t *testing.T) {
	s := newSession(t)
	sent := make(chan string, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		sent <- string(body)
	}))
	defer receiver.Close()
	deploy := func(within, command string) {
		s.apply(fmt.Sprintf(`{name: deploy, params: {v: {}}, approval: {within: %s}, command: %q, notify: {after: {url: %q}}}`,
			within, command, receiver.URL))
	}
	deploy("1h", "true")
	s.do("job run deploy -p v=7")
	select {
	case body := <-sent:
		if !strings.Contains(body, `"kind":"approval"`) || !strings.Contains(body, `"values":{"v":"7"}`) {
			t.Errorf("the webhook got %s", body)
		}
	case <-time.After(patience):
		t.Fatal("the webhook got nothing")
	}
	s.untilStatus("deploy waits for an approval: .*v=7: .* with the role run; run orrery execution approve 1")
	deploy("1h", "echo")
	s.do("execution why deploy", "waiting for an approval", "approval was requested again")
	s.do("execution reject 1 --yes --note frozen")
	s.do("execution why 1", `rejected by .*"frozen"`, "retry 1")
	s.do("status", "all is well")

	s.do("execution retry 1")
	deploy("1s", "echo")
	s.untilStatus("deploy missed a run .*approved.*retry 2")
	s.do("execution why 2", "nobody had approved it", "approval.within: 1s")

	deploy("1h", "echo")
	s.do("execution retry 2")
	s.do("execution approve 3 --yes --wait")
	s.do("execution why 3", "It was approved by")
	s.do("status", "all is well")
}
