package agent_test

import (
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// copyOf returns a configuration with a copy of the data directory, in which files may come and go.
func (r *running) copyOf(cfg config.Config) config.Config {
	from := cfg.DataDir
	r.until("a copy", func() bool {
		cfg.DataDir = newDataDir(r.t)
		return exec.Command("cp", "-a", from+"/.", cfg.DataDir).Run() == nil
	})
	return cfg
}

// startGated starts a job for Berlin. finish lets it end, and checks that it has run once, and undisturbed.
func (r *running) startGated(job string) (finish func(*running)) {
	dir := r.t.TempDir()
	starts := filepath.Join(dir, "starts")
	r.putRemote(job, "cd "+dir+"; echo once >> starts; while [ -e starts ] && [ ! -e go ]; do sleep 0.05; done", manually)
	run := succeed(r.publicClient().Run(r.t.Context(), job))
	r.until("the start of "+job, func() bool { return exists(starts) })
	return func(r *running) {
		r.t.Helper()
		save(r.t, filepath.Join(dir, "go"), "")
		if end := succeed(r.publicClient().Wait(r.t.Context(), run)); !end.Success || read(r.t, starts) != "once\n" {
			r.t.Errorf("%s ended as %+v, after the starts %q", job, end, read(r.t, starts))
		}
	}
}

// proxyFor returns the URL of a proxy that names a client, and passes on what a lying worker would add.
func (r *running) proxyFor(client string) string {
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(p *httputil.ProxyRequest) {
		p.SetURL(succeed(url.Parse(r.api)))
		p.Out.Header.Set("X-Forwarded-For", "203.0.113.9, "+client)
		p.Out.Header.Set("Orrery-Worker-Address", "203.0.113.9")
	}})
	r.t.Cleanup(proxy.Close)
	return proxy.URL
}

func TestACopyOfAWorkerIsReportedAndLeavesItsJobsAlone_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfgs := trio(t)
	for i := range cfgs {
		cfgs[i] = guarded(t, cfgs[i])
		cfgs[i].TrustedProxies = []string{"127.0.0.0/8"}
	}
	all := startGuarded(t, cfgs[:]...)
	server, relay := all[0], all[3]
	cfg := workerConfig(t, relay.proxyFor("192.0.2.1"), server.workerToken("berlin", "1h"))
	startWorker(t, cfg)
	server.logs("the link of a remote worker is up")
	finish := server.startGated("tills")

	copied := server.copyOf(cfg)
	copied.Connect = server.proxyFor("192.0.2.2")
	beginWorker(t, copied).exitsWith("if this machine is a copy")
	finish(server)
	server.gets("/v1/audit", "w1: from 192.0.2.1 and from 192.0.2.2")
	server.gets("/v1/status", "two machines have used the key of remote worker w1")
}

func TestACopyOfAMemberDoesNotVouchForItsAttempts(t *testing.T) {
	t.Parallel()
	cfg := guarded(t, devConfig(t))
	cfg.Tags = berlin
	cfg.Stop = "leave"
	original := startGuarded(t, cfg)[0]
	original.workerToken("berlin", "1h") // the state is upgraded, so it can mark orphans
	finish := original.startGated("tills")
	original.stopCleanly()

	cfg.Stop = "end"
	copied := startGuarded(t, original.copyOf(cfg))[0]
	copied.gets("/v1/status", `"orphan:`)
	copied.stopCleanly()

	original = startGuarded(t, cfg)[0]
	finish(original)
	if strings.Contains(original.log.String(), "copied or moved") {
		t.Error("a restart counted as a move")
	}
}
