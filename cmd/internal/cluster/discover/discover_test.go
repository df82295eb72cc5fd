package discover

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestSplit(t *testing.T) {
	const query = `provider=k8s label_selector="app=a,role in (b, c)"`
	const asCSV = `"provider=k8s label_selector=""app=a,role in (b, c)"""`
	for text, want := range map[string][]string{
		"a, b:1 [::1]:2\nprovider":    {"a", "b:1", "[::1]:2", "provider"},
		query:                         {query},
		"a,b " + query + "\r\nc\n":    {"a", "b", query, "c"},
		"namespace=x " + query:        {"namespace=x " + query},
		asCSV:                         {query},
		"a," + asCSV + ", b,":         {"a", query, "b"},
		fmt.Sprintf("%q", query):      {query},
		"exec=find --zones a,b 'c d'": {"exec=find --zones a,b 'c d'"},
		`"provider=k8s`:               {`"provider=k8s`},
	} {
		if got := Split(text); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestOptions(t *testing.T) {
	for entry, want := range map[string]podQuery{
		`provider=k8s`: {},
		` label_selector=app=a  provider = "k8s" `:        {labels: "app=a"},
		`provider=k8s namespace= host_network=true`:       {hostNetwork: true},
		"provider=k8s\nnamespace=a field_selector=b!=c\n": {namespace: "a", fields: "b!=c"},
		`provider=k8s kubeconfig="C:\\my \"files\""`:      {kubeconfig: `C:\my "files"`},
	} {
		if got, err := Parse(entry); !IsQuery(entry) || got != want {
			t.Errorf("%s: got %#v and %v, want %#v", entry, got, err, want)
		}
	}
}

func TestInvalidQueriesRevealNoSecret(t *testing.T) {
	for entry, want := range map[string]string{
		`secret_access_key=hunter2 provider=aws`: "provider=aws is not supported: expected provider=k8s, exec=PROGRAM",
		`provider=aws key="hunter2`:              "option 2: expected key=value",
		`provider=aws,key=hunter2`:               "option 1: expected key=value",
		`provider=k8s label_selector=a=b,c`:      `key="value" if it has commas`,
		`provider=k8s label_selector='a=b'`:      "option 2",
		`provider=k8s 10.0.0.1`:                  "addresses come before provider=",
		`provider=k8s token=hunter2`:             "has no option token: expected namespace",
		`provider=k8s namespace=a namespace=b`:   "namespace is set twice",
		`provider=k8s namespace=../a`:            `namespace "../a": expected one namespace`,
		`provider=k8s host_network=maybe`:        "expected true or false",
		`provider=k8s kubeconfig="C:\kube"`:      "for a backslash",
		`exec= `:                                 "is empty",
		`exec=find 'hunter2`:                     "open quote",
		`exec="find hunter2"`:                    "quoted as a whole",
		`exec=KEY=hunter2 find`:                  "starts no shell",
		`exec=find hunter2 | head`:               "starts no shell",
	} {
		_, err := Parse(entry)
		if got := fmt.Sprint(Name(entry), err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %s", entry, got, want)
		}
	}
}

// wantFound checks that the addresses, what was skipped and the error contain a text.
func wantFound(t *testing.T, entry, want string) {
	t.Helper()
	query, err := Parse(entry)
	if err != nil {
		t.Fatal(err)
	}
	found, err := query.Find(t.Context(), 8946)
	got := fmt.Sprint(query, found.Addresses, found.Skipped, err)
	if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
		t.Errorf("%s:\n got %s\nwant %s", entry, got, want)
	}
}

func TestExec(t *testing.T) {
	for command, want := range map[string]string{
		`printf '10.0.0.1\t10.0.0.2:1\r\n"10.0.0.3"'`: "exec=printf [10.0.0.1:8946 10.0.0.2:1 10.0.0.3:8946] [] <nil>",
		"echo ::1,[::2]:1 ::ffff:10.0.0.1":            "[[::1]:8946 [::2]:1 10.0.0.1:8946] [] <nil>",
		"echo 10.0.0.1 provider=hunter2":              "[10.0.0.1:8946] [word 2 of the output: expected IP",
		"echo hunter2 0.0.0.0 10.0.0.1:0":             "[] [] echo printed no address",
		"sh -c 'echo 10.0.0.1; exit 3' hunter2":       "[] [] sh: exit status 3: try it as the agent's user",
	} {
		wantFound(t, "exec="+command, want)
	}
}

// The agent's tests ask a real API server.
func TestPods(t *testing.T) {
	annotated := func(port string) string {
		return fmt.Sprintf(`{"metadata": {"name": "p", "annotations": {%q: %q}},
			"spec": {"containers": [{"ports": [{"name": "inner", "containerPort": 1}]},
				{"ports": [{"name": "serf", "containerPort": 2, "hostPort": 3}]}]},
			"status": {"phase": "Running", "podIP": "fd00::1", "hostIP": "10.0.0.1"}}`, portAnnotation, port)
	}
	byLabel := map[string]string{
		"ports": strings.Join([]string{annotated(""), annotated("7"), annotated("serf"), annotated("inner")}, ","),
		"large": annotated("65536"),
		"bare":  `{"status": {"phase": "Running"}}`,
		"ended": `{"metadata": {"name": "p"}, "status": {"phase": "Failed", "podIP": "10.0.0.2"}},
			{"metadata": {"deletionTimestamp": "2020-01-01T00:00:00Z"},
				"status": {"phase": "Running", "podIP": "10.0.0.3"}}`,
	}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/namespaces/default/pods" {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprintf(w, `{"items": [%s]}`, byLabel[r.FormValue("labelSelector")])
	}))
	defer api.Close()
	home := t.TempDir()
	t.Setenv("HOME", home)
	wantFound(t, "provider=k8s", "has no kubeconfig=, and this member does not run in a pod")

	config := fmt.Appendf(nil, `{current-context: c, contexts: [{name: c, context: {cluster: c, namespace: unused}}],
  clusters: [{name: c, cluster: {server: %q}}]}`, api.URL)
	if err := os.Mkdir(filepath.Join(home, ".kube"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(home, ".kube", "config"), config, 0o600); err != nil {
		t.Fatal(err)
	}
	for options, want := range map[string]string{
		"label_selector=ports":                   "[[fd00::1]:8946 [fd00::1]:7 [fd00::1]:2 [fd00::1]:1] [] <nil>",
		"label_selector=ports host_network=true": "[10.0.0.1:8946 10.0.0.1:7 10.0.0.1:3] [pod p: " + portAnnotation,
		"label_selector=large":                   `"65536": expected 1 to 65535, or the name of a containerPort`,
		"label_selector=bare":                    "expected an IP address",
		"label_selector=ended":                   "is running with an address: see kubectl describe pod p",
		"label_selector=none":                    "no pod in namespace default (namespace= chooses another) matches",
		"namespace=other":                        "a Role with the verb list on pods in namespace other",
		"kubeconfig=" + home + "/missing":        "no such file",
	} {
		wantFound(t, "provider=k8s "+options, want)
	}
}
