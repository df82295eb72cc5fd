package agent_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify/mailtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
)

// effect changes one key, and checks that a running agent has applied it.
type effect struct {
	change func(*config.Config)
	seen   func(*running) bool
}

// receiver collects webhooks.
type receiver struct {
	*httptest.Server
	mu    sync.Mutex
	calls []string // path, header X-Test and body
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.calls = append(r.calls, fmt.Sprintf("%s %s %s", q.URL.Path, q.Header.Get("X-Test"), body))
	}))
	t.Cleanup(r.Close)
	return r
}

// receives runs a job and reports whether a call with all these parts arrived.
func (r *receiver) receives(parts ...string) func(*running) bool {
	return func(a *running) bool {
		a.ask("POST", "/v1/jobs/job/run", nil, token)
		r.mu.Lock()
		defer r.mu.Unlock()
		return slices.ContainsFunc(r.calls, func(call string) bool {
			return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(call, part) })
		})
	}
}

// runOwned runs a job with a new owner and returns the address: further mail to the same one would be
// batched for a minute.
func (r *running) runOwned() (owner string) {
	r.owners++
	owner = fmt.Sprintf("owner%d@example.org", r.owners)
	name := fmt.Sprint("owned", r.owners)
	job := shell(name, "@manually", "true")
	job["owner_email"] = owner
	r.ask("POST", "/v1/jobs", job, token)
	r.ask("POST", "/v1/jobs/"+name+"/run", nil, token)
	return owner
}

// mailed runs a job and reports whether a mail with this part arrived.
func mailed(server *mailtest.Server, part string) func(*running) bool {
	return func(r *running) bool {
		r.runOwned()
		return slices.ContainsFunc(server.Letters(), func(l mailtest.Letter) bool {
			return strings.Contains(
				strings.Join([]string{l.Login, l.Header.Get("From"), l.Subject, l.Text}, "\n"), part,
			)
		})
	}
}

// notMailed reports whether a job ended and all its notifications were sent without a mail.
func notMailed(server *mailtest.Server) func(*running) bool {
	return func(r *running) bool {
		owner := r.runOwned()
		r.until("an empty outbox", func() bool {
			_, page := r.ask("GET", "/metrics", nil, token)
			return strings.Contains(page, "\norrery_executions_open 0\n") &&
				strings.Contains(page, "\norrery_notifications_waiting 0\n")
		})
		return !slices.ContainsFunc(server.Letters(), func(l mailtest.Letter) bool {
			return slices.Contains(l.To, owner)
		})
	}
}

// shows reports whether a new connection gets the certificate in that file.
func shows(t *testing.T, address func(*running) string, cert tls.Certificate, protocol string) func(*running) bool {
	return func(r *running) bool {
		c, err := tls.Dial("tcp", address(r), &tls.Config{
			InsecureSkipVerify: true,
			NextProtos:         []string{protocol},
			Certificates:       []tls.Certificate{cert},
		})
		if err != nil {
			t.Log(err)
			return false
		}
		defer c.Close()
		return c.ConnectionState().PeerCertificates[0].Equal(cert.Leaf)
	}
}

// acceptsCertificate reports whether the member at the address accepts a request with that certificate.
func acceptsCertificate(address string, cert tls.Certificate) bool {
	c, err := tls.Dial("tcp", address, &tls.Config{
		InsecureSkipVerify: true,
		NextProtos:         []string{"http/1.1"},
		Certificates:       []tls.Certificate{cert},
	})
	if err != nil {
		return false
	}
	defer c.Close()
	fmt.Fprint(c, "GET /health/live HTTP/1.1\r\nHost: member\r\n\r\n")
	n, _ := c.Read(make([]byte, 1))
	return n > 0
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// replays fails the test if the agent's recording does not lead to the same decisions.
func (r *running) replays(headers ...string) {
	r.t.Helper()
	_, saved := r.ask("GET", "/v1/members/n1/recording/file", nil, headers...)
	parts, err := recording.Parse([]byte(saved))
	if err != nil {
		r.t.Fatal(err)
	}
	for _, l := range recording.Lives(parts) {
		out, err := l.Replay(recording.Options{})
		if err != nil || out.Difference != nil || out.Cut > 0 || out.Steps < 1000 {
			r.t.Errorf("the recording does not replay: %v, %+v", err, out)
		}
	}
}

// A reload reports replaced files although no key has changed.
func TestReloadReportsReplacedFiles(t *testing.T) {
	t.Parallel()
	tokens := filepath.Join(t.TempDir(), "tokens")
	save(t, tokens, tokenLine)
	cfg := devConfig(t, "--api-token-file", tokens)
	r := startWith(t, agent.Options{Config: cfg}, token)
	r.reload <- cfg
	r.until("a reload that changes nothing", func() bool { return strings.Contains(r.log.String(), "changed=[] ") })
	save(t, tokens, tokenLine+"\n"+auth.TokenLine("more", "read", "of more"))
	r.reload <- cfg
	r.until("the name of the file that has changed", func() bool {
		return strings.Contains(r.log.String(), "changed=[api-token-file] ")
	})
}

// TestReloadableKeysAreReloaded_long changes every reloadable key on a leading agent and checks its effect.
// The recording of all that must replay.
func TestReloadableKeysAreReloaded_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	hooks := newReceiver(t)
	mails, otherMails := mailtest.New(t, mailtest.Options{}), mailtest.New(t, mailtest.Options{})
	authority := func() (dir, file string) {
		dir = t.TempDir()
		file, _, err := trust.WriteCA(dir, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		return dir, file
	}
	files, ca := authority()
	otherFiles, otherCA := authority()
	issue := func(files, member string) (cert, key string, pair tls.Certificate) {
		cert, key, err := trust.WriteCert(files, t.TempDir(), trust.Certificate{
			Member: member,
			Hosts:  []string{"127.0.0.1"},
			Valid:  time.Hour,
		})
		if err == nil {
			pair, err = tls.LoadX509KeyPair(cert, key)
		}
		if err != nil {
			t.Fatal(err)
		}
		return cert, key, pair
	}
	cert, key, firstPair := issue(files, "n1")
	memberCert, memberKey, memberPair := issue(files, "n1")
	apiCert, apiKey, apiPair := issue(files, "n1")
	_, _, strangerPair := issue(otherFiles, "n2")
	otherCert, otherKey, _ := issue(files, "n2")
	bothCAs := filepath.Join(t.TempDir(), "both.pem")
	save(t, bothCAs, read(t, ca)+read(t, otherCA))
	tokens := filepath.Join(t.TempDir(), "tokens")
	save(t, tokens, auth.TokenLine("file", "read", "of a file"))

	plugins := t.TempDir()
	install := func(name string) string {
		path := filepath.Join(plugins, "orrery-executor-"+name)
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		return path
	}
	install("early")
	offers := func(name string) func(*running) bool { // as others and the leader see it
		return func(r *running) bool {
			_, members := r.ask("GET", "/v1/members", nil, token)
			job := shell("by-"+name, "@manually", "")
			job["executor"] = name
			job["executor_config"] = map[string]string{}
			r.ask("POST", "/v1/jobs", job, token)
			r.ask("POST", "/v1/jobs/by-"+name+"/run", nil, token)
			_, executions := r.ask("GET", "/v1/jobs/by-"+name+"/executions", nil, token)
			return strings.Contains(members, `"`+name+`"`) && strings.Contains(executions, `"attempts"`)
		}
	}

	statsd := newDatagrams(t)
	dogStatsd := newDatagrams(t)
	collector := newCollector(t)

	cfg := devConfig(
		t, "--api-token", tokenLine, "--tls-ca-file", ca, "--tls-cert-file", cert,
		"--tls-key-file", key, "--tls-http-cert-file", cert, "--tls-http-key-file", key,
	)
	rpc := func(*running) string { return fmt.Sprint("127.0.0.1:", cfg.RPCPort) }
	api := func(r *running) string { return strings.TrimPrefix(r.api, "https://") }
	answers := func(headers ...string) func(*running) bool {
		return func(r *running) bool { code, _ := r.ask("GET", "/v1/jobs", nil, headers...); return code == 200 }
	}
	effects := map[string]effect{
		"tags": {func(c *config.Config) { c.Tags = map[string]string{"disk": "ssd"} }, func(r *running) bool {
			_, text := r.ask("GET", "/v1/members", nil, token)
			return strings.Contains(text, "ssd")
		}},
		"log-level": {func(c *config.Config) { c.LogLevel = "debug" }, func(r *running) bool {
			r.ask("POST", "/v1/jobs/job/run", nil, token)
			return strings.Contains(r.log.String(), "level=DEBUG")
		}},
		"api-token": {func(c *config.Config) {
			c.APITokens = append(c.APITokens, auth.TokenLine("more", "read", "of more"))
		}, answers("Authorization: Bearer of more")},
		"api-token-file": {
			func(c *config.Config) { c.APITokenFile = tokens }, answers("Authorization: Bearer of a file"),
		},
		"plugin-dir": {func(c *config.Config) { c.PluginDirs = []string{plugins} }, offers("early")},
		"http-hosts": {
			func(c *config.Config) { c.HTTPHosts = []string{"jobs.example.com"} },
			answers(token, "Host: jobs.example.com"),
		},
		"trusted-proxies": {func(c *config.Config) { c.TrustedProxies = []string{"127.0.0.1"} }, func(r *running) bool {
			r.ask("POST", "/v1/jobs/job/run", nil, token, "X-Forwarded-For: 192.0.2.7")
			_, text := r.ask("GET", "/v1/audit", nil, token)
			return strings.Contains(text, "192.0.2.7 via 127.0.0.1")
		}},
		"oidc-client-secret": {}, // see TestANewClientSecretNeedsNoRestart
		"ui": {func(c *config.Config) { c.UI = false }, func(r *running) bool {
			_, text := r.ask("GET", "/ui/", nil)
			return strings.Contains(text, "This member is running. It serves:")
		}},

		"tls-ca-file": {
			func(c *config.Config) { c.TLSCAFile = bothCAs },
			func(r *running) bool { return acceptsCertificate(rpc(r), strangerPair) },
		},
		"tls-cert-file": {func(c *config.Config) {
			c.TLSCertFile = memberCert
			c.TLSKeyFile = memberKey
		}, shows(t, rpc, memberPair, "http/1.1")},
		"tls-key-file": {func(c *config.Config) {
			c.TLSCertFile = memberCert
			c.TLSKeyFile = memberKey
		}, shows(t, rpc, memberPair, "http/1.1")},
		"tls-http-cert-file": {func(c *config.Config) {
			c.TLSHTTPCertFile = apiCert
			c.TLSHTTPKeyFile = apiKey
		}, shows(t, api, apiPair, "http/1.1")},
		"tls-http-key-file": {func(c *config.Config) {
			c.TLSHTTPCertFile = apiCert
			c.TLSHTTPKeyFile = apiKey
		}, shows(t, api, apiPair, "http/1.1")},

		"webhook-endpoint": {
			func(c *config.Config) { c.WebhookEndpoint = hooks.URL + "/after" }, hooks.receives("/after"),
		},
		"webhook-payload": {
			func(c *config.Config) { c.WebhookPayload = "new payload" }, hooks.receives("/after", "new payload"),
		},
		"webhook-headers": {
			func(c *config.Config) { c.WebhookHeaders = []string{"X-Test: new"} }, hooks.receives("/after new"),
		},
		"webhook-only-on-failure": {func(c *config.Config) { c.WebhookOnlyFailure = true }, func(r *running) bool {
			_, text := r.ask("GET", "/v1/cluster/config", nil, token)
			return strings.Contains(text, `"notify_after":"failure"`)
		}},
		"pre-webhook-endpoint": {
			func(c *config.Config) { c.PreWebhookEndpoint = hooks.URL + "/before" }, hooks.receives("/before"),
		},
		"pre-webhook-payload": {
			func(c *config.Config) { c.PreWebhookPayload = "new payload" }, hooks.receives("/before", "new payload"),
		},
		"pre-webhook-headers": {
			func(c *config.Config) { c.PreWebhookHeaders = []string{"X-Test: new"} }, hooks.receives("/before new"),
		},

		"notify": {
			func(c *config.Config) { c.Notify = []string{"healthchecks " + hooks.URL + "/checks"} },
			hooks.receives("/checks/job/start"),
		},
		"notify-when": {func(c *config.Config) { c.NotifyWhen = []string{"slow"} }, func(r *running) bool {
			_, text := r.ask("GET", "/v1/cluster/config", nil, token)
			return strings.Contains(text, `"notify_when":["slow"]`)
		}},
		"cronitor-endpoint": {
			func(c *config.Config) { c.CronitorEndpoint = hooks.URL + "/monitors" }, hooks.receives("/monitors/job"),
		},
		"mail-host": {func(c *config.Config) {
			c.MailHost = mails.Host
			c.MailPort = mails.Port
		}, mailed(mails, "")},
		"mail-port": {func(c *config.Config) { c.MailPort = otherMails.Port }, mailed(otherMails, "")},
		"mail-username": {
			func(c *config.Config) { c.MailUsername = "new-user" }, mailed(otherMails, "new-user:"),
		},
		"mail-password": {
			func(c *config.Config) { c.MailPassword = "new-password" }, mailed(otherMails, "new-user:new-password"),
		},
		"mail-from": {
			func(c *config.Config) { c.MailFrom = "new@example.org" }, mailed(otherMails, "<new@example.org>"),
		},
		"mail-payload": {func(c *config.Config) { c.MailPayload = "new text" }, mailed(otherMails, "new text")},
		"mail-subject-prefix": {
			func(c *config.Config) { c.MailSubjectPrefix = "[new]" }, mailed(otherMails, "[new]Success"),
		},
		"mail-require-tls": {func(c *config.Config) { c.MailRequireTLS = true }, func(r *running) bool {
			r.runOwned()
			return strings.Contains(r.log.String(), "STARTTLS") // which the server does not offer
		}},
		"mail-incidents": {func(c *config.Config) { c.MailIncidents = true }, func(r *running) bool {
			_, text := r.ask("GET", "/v1/receivers", nil, token)
			return strings.Contains(text, `"incidents":true`)
		}},
		"mail-only-on-failure": {func(c *config.Config) {
			c.MailIncidents = false
			c.MailRequireTLS = false
			c.MailOnlyFailure = true
		}, notMailed(otherMails)},
		"external-url": {func(c *config.Config) {
			c.ExternalURL = "https://new.example.org"
			c.MailPayload = ""
			c.MailOnlyFailure = false
		}, mailed(otherMails, "https://new.example.org/ui/#/executions/")},
		"cluster-name": {func(c *config.Config) {
			c.ClusterName = "new-name"
			c.Notify = []string{"alertmanager " + hooks.URL + "/alerts"}
		}, func(r *running) bool {
			job := shell("alarming", "@manually", "false")
			job["notify"] = map[string]any{"when": []string{"failure"}}
			r.ask("POST", "/v1/jobs", job, token)
			r.ask("POST", "/v1/jobs/alarming/run", nil, token)
			return hooks.receives("/alerts", `"cluster":"new-name"`)(r)
		}},

		"statsd-addr": {
			func(c *config.Config) { c.StatsdAddr = statsd.address }, statsd.receives("orrery.n1.leader:1|g"),
		},
		"dog-statsd-addr": {
			func(c *config.Config) { c.DogStatsdAddr = dogStatsd.address },
			dogStatsd.receives("orrery_leader:1|g|#member:n1"),
		},
		"dog-statsd-tags": {
			func(c *config.Config) { c.DogStatsdTags = []string{"env:test"} },
			dogStatsd.receives("orrery_leader:1|g|#member:n1,env:test"),
		},
		"otel-endpoint": {func(c *config.Config) { c.OTelEndpoint = collector.URL }, func(r *running) bool {
			r.ask("POST", "/v1/jobs/job/run", nil, token)
			return len(collector.named("job")) > 0
		}},
	}
	diff := cmp.Diff(slices.Sorted(slices.Values(config.Reloadable())), slices.Sorted(maps.Keys(effects)))
	if diff != "" {
		t.Errorf("the tested keys differ from the reloadable ones (-reloadable +tried):\n%s", diff)
	}
	r := startWith(t, agent.Options{Config: cfg}, token)
	if code, text := r.ask("POST", "/v1/jobs", shell("job", "@manually", "true"), token); code != 201 {
		t.Fatal(code, text)
	}
	for _, key := range config.Reloadable() {
		if effects[key].change == nil {
			continue
		}
		effects[key].change(&cfg)
		r.reload <- cfg
		r.until("effect of "+key, func() bool { return effects[key].seen(r) })
	}

	// Plugins are usually added to and removed from a known directory.
	late := install("late")
	r.reload <- cfg
	r.until("plugin that came", func() bool { return offers("late")(r) })
	if err := os.Remove(late); err != nil {
		t.Fatal(err)
	}
	r.reload <- cfg
	r.until("plugin that went", func() bool {
		_, members := r.ask("GET", "/v1/members", nil, token)
		return !strings.Contains(members, `"late"`)
	})

	// Certificates are usually renewed in place.
	save(t, apiCert, read(t, cert))
	save(t, apiKey, read(t, key))
	save(t, memberCert, read(t, cert))
	save(t, memberKey, read(t, key))
	r.reload <- cfg
	r.until("new certificate of the API", func() bool { return shows(t, api, firstPair, "http/1.1")(r) })
	r.until("new certificate of the member", func() bool { return shows(t, rpc, firstPair, "http/1.1")(r) })

	// A mistake in one key changes no other.
	for what, mistake := range map[string]func(*config.Config){
		"certificate of the API":    func(c *config.Config) { c.TLSHTTPCertFile = "/none" },
		"certificate of the member": func(c *config.Config) { c.TLSCertFile = "/none" },
		"certificate of another": func(c *config.Config) {
			c.TLSCertFile = otherCert
			c.TLSKeyFile = otherKey
		},
		"tags without end": func(c *config.Config) { c.Tags = map[string]string{"disk": strings.Repeat("x", 600)} },
		"tokens":           func(c *config.Config) { c.APITokenFile = "/none" },
	} {
		next := cfg
		next.Tags = map[string]string{"disk": "none"}
		mistake(&next)
		refused := strings.Count(r.log.String(), "nothing has changed")
		r.reload <- next
		r.until("refusal: "+what, func() bool { return strings.Count(r.log.String(), "nothing has changed") > refused })
		if _, members := r.ask("GET", "/v1/members", nil, token); !strings.Contains(members, `"ssd"`) {
			t.Errorf("%s: the tags have changed: %s", what, members)
		}
	}
	r.replays(token)
	r.stopCleanly()
}
