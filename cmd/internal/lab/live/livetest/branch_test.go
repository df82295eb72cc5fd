//go:build linux

package livetest

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// branch is a cluster, and the network of a branch office.
//
//	s1 s2 s3 ── 10.0.0.0/24 ── lb ── 203.0.113.0/24 ── router ── 192.168.1.0/24 ── workers
//	                          nginx                nftables, squid
type branch struct {
	lb, router *machine // the command line runs on lb
	servers    map[string]*machine
	workers    int
}

const (
	balancer          = "https://203.0.113.1"
	withoutWebSockets = "https://203.0.113.1:8443"
	squid             = "http://192.168.1.1:3128"
	squidThatRefuses  = "http://192.168.1.1:3129"
	squidWithLogin    = `http://CORP\alice:pa#ss@192.168.1.1:3130`

	// idleTimeout is the balancer's, and shorter than what the docs ask for.
	idleTimeout = 5 * time.Second
)

// routerRules let connections out, and none in. Those whose ports are in the set get no answer at all.
const routerRules = `table ip router {
	set dropped { type inet_service; }
	chain forward {
		type filter hook forward priority filter; policy drop
		tcp sport @dropped drop
		tcp dport @dropped drop
		iifname lan accept
		ct state established,related accept
	}
	chain postrouting {
		type nat hook postrouting priority srcnat
		ip saddr 192.168.1.0/24 oifname eth0 masquerade random
	}
}
`

const squidConfig = `http_port 3128
http_port 3129
http_port 3130
acl alice req_header Proxy-Authorization ^Basic.Q09SUFxhbGljZTpwYSNzcw==$
acl open localport 3128
acl https port 443
http_access allow open CONNECT https
http_access allow alice CONNECT https
http_access deny all
visible_hostname router
dns_nameservers 127.0.0.1
pinger_enable off
max_filedescriptors 1024
pid_filename none
access_log none
cache_log /dev/null
`

// newBranch starts all but the workers.
func newBranch(t *testing.T, servers int) *branch {
	longtest.NeedRoot(t)
	b := &branch{lb: newMachine(t, "lb"), servers: map[string]*machine{}}
	needNetworkTools(t, b.lb)
	b.lb.bridge("private", "10.0.0.254")
	b.lb.bridge("public", "203.0.113.1")
	admin := b.lb.do("umask 077; orrery keygen >encrypt; orrery token create admin --role admin --file api-tokens")
	for n := 1; n <= 3; n++ {
		address := fmt.Sprint("10.0.0.", n)
		s := b.lb.attach("private", fmt.Sprint("s", n), address)
		b.servers[s.name] = s
		if n <= servers {
			s.write("orrery.yml", fmt.Sprintf(`{server: true, bootstrap-expect: %d, bind-addr: %s, retry-join: [10.0.0.1], retry-interval: 1s,
				trusted-proxies: [10.0.0.254], encrypt-file: %[3]s/encrypt, api-token-file: %[3]s/api-tokens}`, servers, address, b.lb.dir))
			s.startAgent()
		}
	}

	b.router = b.lb.attach("public", "router", "203.0.113.2")
	b.router.bridge("lan", "192.168.1.1")
	b.router.write("rules", routerRules)
	b.router.do("nft -f rules; echo 1 >/proc/sys/net/ipv4/ip_forward")
	b.router.write("squid.conf", squidConfig)
	b.router.start("squid -N -d 1 -f $PWD/squid.conf")
	b.router.until("ss -Hltn", ":3128", ":3129", ":3130")

	for n := 1; n <= servers; n++ { // nginx would avoid them for a while if they refused it
		b.lb.until(fmt.Sprintf("orrery health --addr http://10.0.0.%d:8080", n))
	}
	b.startNginx()
	b.lb.until("orrery health --ca-file orrery.crt --addr " + balancer)
	b.lb.env = append(b.lb.env, "ORRERY_TOKEN="+admin)
	b.use("s1")
	b.apply("{scope: shop, run_as: [any]}")
	return b
}

func needNetworkTools(t *testing.T, m *machine) {
	lacks := func(program string) bool { _, err := m.try("command -v " + program); return err != nil }
	switch {
	case lacks("nginx"):
		longtest.Missing(t, "nginx", "not installed")
	case lacks("squid"):
		longtest.Missing(t, "squid", "not installed")
	case lacks("nft"):
		longtest.Missing(t, "nftables", "not installed")
	case lacks("conntrack"):
		longtest.Missing(t, "conntrack", "not installed")
	case lacks("openssl"):
		longtest.Missing(t, "openssl", "not installed")
	}
}

// startNginx runs the configuration of the docs, and on another port a copy that does not pass WebSockets.
func (b *branch) startNginx() {
	page, err := os.ReadFile("../../../../../docs/operate/remote-workers.md")
	b.lb.must(err)
	_, recipe, _ := strings.Cut(string(page), "```nginx\n")
	recipe, _, _ = strings.Cut(strings.ReplaceAll(recipe, "/etc/nginx/", ""), "```")
	recipe = strings.NewReplacer( // these servers have no certificates, and the balancer's is self-signed
		"https://orrery", "http://orrery", "lb.pem", "orrery.crt", "ca.pem", "orrery.crt", "lb-key.pem", "orrery.key",
	).Replace(recipe)
	broken := strings.NewReplacer("listen 443", "listen 8443", "$http_upgrade", `""`, "$http_connection", "close").
		Replace(recipe[strings.Index(recipe, "server {"):])
	b.lb.write("nginx.conf", fmt.Sprintf(`daemon off; master_process off; pid nginx.pid; events {}
http {
	access_log access.log;
	client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
	proxy_read_timeout %[1]v; proxy_send_timeout %[1]v; keepalive_timeout %[1]v;
%s%s}`, idleTimeout, recipe, broken))
	b.lb.do("openssl req -x509 -days 36500 -newkey rsa:2048 -nodes -subj /CN=lb -addext subjectAltName=IP:203.0.113.1 -keyout orrery.key -out orrery.crt")
	b.lb.start("nginx -p $PWD -c nginx.conf -e stderr")
}

// worker starts a remote worker, whose token has the scope shop and the tag site=NAME. One with a proxy has no route
// out of the office.
func (b *branch) worker(name, connect, proxy string, flags ...string) *machine {
	b.workers++
	w := b.router.attach("lan", name, fmt.Sprint("192.168.1.", 1+b.workers))
	w.env = append(w.env, "HTTPS_PROXY="+proxy)
	if proxy == "" {
		w.do("ip route add default via 192.168.1.1")
	}
	w.write("token", b.orrery("token create "+name+" --role worker --scope shop --tag site="+name))
	w.write("orrery.yml", fmt.Sprintf("{connect: %q, connect-token-file: token, connect-ca-file: %s/orrery.crt}",
		connect, b.lb.dir))
	w.startAgent(flags...)
	return w
}

func (m *machine) startAgent(flags ...string) {
	m.start(
		"orrery agent --config orrery.yml --data-dir $PWD/data --node-name " + m.name + " " + strings.Join(flags, " "),
	)
}

// orrery runs the command line.
func (b *branch) orrery(command string, patterns ...string) string {
	b.lb.t.Helper()
	return b.lb.do("orrery "+command+" --patience 2m", patterns...)
}

// job defines the job WORKER-NAME for a worker, with more fields in YAML. DIR stands for the worker's directory.
func (b *branch) job(w *machine, name, fields string) {
	b.lb.t.Helper()
	b.apply(fmt.Sprintf("{name: %[1]s-%[2]s, scope: shop, tags: {site: %[1]s}, %[3]s}",
		w.name, name, strings.ReplaceAll(fields, "DIR", w.dir)))
}

func (b *branch) apply(definition string) {
	b.lb.t.Helper()
	b.lb.write("definition.yml", definition)
	b.orrery("job apply -f definition.yml")
}

// use points the command line at a server. Unlike links, its requests may be silent for longer than idleTimeout.
func (b *branch) use(server string) {
	b.lb.env = append(b.lb.env, "ORRERY_ADDR=http://10.0.0."+server[1:]+":8080")
}
