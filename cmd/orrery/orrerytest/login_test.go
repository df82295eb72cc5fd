//go:build unix

package orrerytest

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/savedlogin"
)

// loginAgent accepts tokens whose other half is RIGHT, and names each caller after its token. The tests of package web
// log in at a real agent.
func loginAgent(t *testing.T, provider api.Provider) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch token := r.Header.Get("Authorization"); {
		case r.URL.Path == "/v1/login":
			_ = json.NewEncoder(w).Encode(provider)
		case !strings.HasSuffix(token, ".RIGHT"):
			http.Error(w, "unknown token", http.StatusUnauthorized)
		case r.Method == http.MethodDelete:
			w.WriteHeader(http.StatusNoContent)
		default:
			_ = json.NewEncoder(w).Encode(api.Session{Name: token, ExpiresAt: time.Now().Add(time.Hour)})
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func newHome(t *testing.T) {
	for name, value := range map[string]string{
		"HOME":            t.TempDir(),
		"XDG_CONFIG_HOME": "",
		"ORRERY_TOKEN":    "",
		"SSH_CONNECTION":  "",
		"CI":              "",
		"BROWSER":         "true",
	} {
		t.Setenv(name, value)
	}
}

var someProvider = api.Provider{Name: "Keycloak", URL: "http://localhost/ui/"}

func TestALoginIsSavedForOneUserAndOneAddress(t *testing.T) {
	newHome(t)
	agent := loginAgent(t, someProvider)
	says := func(want, stdin string, args ...string) {
		t.Helper()
		if out, said, _ := run(t, stdin, args...); !strings.Contains(out+said, want) {
			t.Errorf("%v: %s%s: want %q", args, out, said, want)
		}
	}
	for _, pasted := range []string{"", "WRONG\n", "\x1b[200~ä\n"} {
		says("does not belong to this login", pasted, "login", "--paste", "--addr", agent)
	}
	says("Logged in to", " RIGHT\r\n", "login", "--paste", "--addr", agent+"/")
	path, _ := savedlogin.Path(agent)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file: %v, %v", info, err)
	}
	says("orrery_login.", "", "whoami", "--addr", strings.TrimPrefix(agent, "http://"))
	says("given.RIGHT", "", "whoami", "--addr", agent, "--token", "given.RIGHT")
	says("run orrery login", "", "whoami", "--addr", loginAgent(t, someProvider))
	says("Logged out", "", "logout", "--addr", agent)
	says("Not logged in", "", "logout", "--addr", agent)

	for _, content := range []string{`{"token": "old.RIGHT", "until": "2020-01-01T00:00:00Z"}`, "", "\xff{"} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		says("run orrery login", "", "whoami", "--addr", agent)
	}
	says("has no identity provider", "", "login", "--addr", loginAgent(t, api.Provider{}))
	says(
		"has no identity provider",
		"",
		"login",
		"--addr",
		loginAgent(t, api.Provider{Name: "x", URL: "file:///etc/passwd"}),
	)
}

func TestAWrongCodeAtThePortDoesNotEndTheLogin(t *testing.T) {
	newHome(t)
	ports, ended := make(chan string, 1), make(chan int, 1)
	said := writerFunc(func(text []byte) (int, error) {
		if _, port, ok := strings.Cut(string(text), "&port="); ok {
			ports <- strings.TrimSpace(port)
		}
		return len(text), nil
	})
	args := []string{"login", "--addr", loginAgent(t, someProvider)}
	go func() { ended <- runWith(t.Context(), args, nil, io.Discard, said) }()
	var port string
	select {
	case port = <-ports:
	case code := <-ended:
		t.Fatalf("exit code %d", code)
	}
	for i, code := range []string{"WRONG", "RIGHT"} {
		response, err := http.Get("http://127.0.0.1:" + port + "/?code=" + code)
		if err != nil || response.StatusCode != []int{http.StatusBadRequest, http.StatusOK}[i] {
			t.Fatalf("%s: %v, %v", code, response, err)
		}
		response.Body.Close()
	}
	if code := <-ended; code != exit.OK {
		t.Errorf("exit code %d", code)
	}
}
