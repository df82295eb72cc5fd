package orrerytest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestOnlyAPostThatWasSentIsInDoubt_long(t *testing.T) {
	s := newSession(t)
	dying := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer dying.Close()
	s.apply(`{name: reset, schedule: "@manually", http: {method: POST, url: "` + dying.URL + `"}}`)
	s.pipe("", "job run reset --wait", exit.Failed, "failed, call failed")
	s.pipe("", "job retry reset", exit.Conflict, "may have taken effect")

	// The server speaks no TLS, so this call never gets a connection.
	s.apply(`{name: unsent, schedule: "@manually",
		http: {method: POST, url: "https://` + dying.Listener.Addr().String() + `"}}`)
	s.pipe("", "job run unsent --wait", exit.Failed, "failed, call not sent")
	s.do("execution why unsent", "before its call was sent")
	text := s.do("job attention unsent", "call not sent")
	if strings.Contains(text, "effect") || strings.Contains(text, "exit code") {
		t.Error(text)
	}
	s.do("job retry unsent")
}
