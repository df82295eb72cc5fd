package executor_test

import (
	"bytes"
	"crypto/sha512"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fluent/fluent-logger-golang/fluent"
	"github.com/leodido/go-syslog/v4"
	"github.com/leodido/go-syslog/v4/octetcounting"
	"github.com/leodido/go-syslog/v4/rfc3164"
	"github.com/leodido/go-syslog/v4/rfc5424"
	"github.com/tinylib/msgp/msgp"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/processor"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// inbox collects what a receiver got.
type inbox struct {
	t  testing.TB
	mu sync.Mutex
	of []string
}

func (h *inbox) add(text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.of = append(h.of, text)
}

func (h *inbox) forget() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.of = nil
}

func (h *inbox) want(all ...string) {
	h.t.Helper()
	eventually(h.t, fmt.Sprintf("%q", all), func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		if len(h.of) > len(all) || (len(h.of) == len(all) && !slices.Equal(h.of, all)) {
			h.t.Fatalf("heard %q, want %q", h.of, all)
		}
		return len(h.of) == len(all)
	})
}

// message records one syslog message, as parsed by another implementation.
func (h *inbox) message(m syslog.Message, err error) {
	var b syslog.Base
	switch m := m.(type) {
	case *rfc5424.SyslogMessage:
		b = m.Base
	case *rfc3164.SyslogMessage:
		b = m.Base
	}
	if err != nil {
		h.add(fmt.Sprintf("%+v, %v", m, err))
		return
	}
	if b.Message == nil {
		b.Message = new(string)
	}
	when := "when it was written"
	if age := time.Since(*b.Timestamp); b.Hostname != nil && (age < 0 || age > within) {
		// The traditional format has no year.
		when = "at " + b.Timestamp.String()
	}
	h.add(fmt.Sprintf("%s.%s %s[%s] %s: %s",
		*b.FacilityLevel(), *b.SeverityShortLevel(), *b.Appname, *b.ProcID, when, *b.Message))
}

func listen(t testing.TB, secure *tls.Config, serve func(net.Conn)) (address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	address = l.Addr().String()
	if secure != nil {
		l = tls.NewListener(l, secure)
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			serve(conn)
			conn.Close()
		}
	}()
	return address
}

// processed runs a line of shell whose output a processor gets.
func processed(fence uint64, line, processor string, config map[string]string) actors.StartProcess {
	p := startOf(fence, line)
	p.Run.Processors = map[string]*orrerypb.Processor{processor: {Config: config}}
	return p
}

func TestSyslogOverTheNetwork(t *testing.T) {
	t.Parallel()
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{
		Type:  "CERTIFICATE",
		Bytes: certified.Certificate().Raw,
	}), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	m := newMember(t)
	for name, secure := range map[string]*tls.Config{
		"tcp": nil,
		"tls": {Certificates: certified.TLS.Certificates},
		"udp": nil,
	} {
		t.Run(name, func(t *testing.T) {
			h := &inbox{t: t}
			address := ""
			if name == "udp" {
				conn, err := net.ListenPacket("udp", "127.0.0.1:0")
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { conn.Close() })
				address = conn.LocalAddr().String()
				go func() {
					b := make([]byte, 1<<16)
					for {
						n, _, err := conn.ReadFrom(b)
						if err != nil {
							return
						}
						h.message(rfc5424.NewMachine().Parse(b[:n]))
					}
				}()
			} else {
				address = listen(t, secure, func(conn net.Conn) {
					octetcounting.NewParser(
						syslog.WithListener(func(r *syslog.Result) { h.message(r.Message, r.Error) }),
					).Parse(conn)
				})
			}
			config := map[string]string{"address": name + "://" + address}
			if secure != nil {
				config["tlsRootCAsFile"] = ca
			}
			fence := nextFence()
			r := m.run(processed(fence, `echo one; printf 'Größe 2\n\nlast'; exit 3`, "syslog", config))
			want := "exit status 3; output:\noutput goes to syslog at " + name + "://" + address
			if r.Reason != execution.ReasonExit || string(r.Output) != want {
				t.Errorf("%+v: %q, want %q", r, r.Output, want)
			}
			from := fmt.Sprintf("cron.err backup[%d.0.1] when it was written: ", fence)
			h.want(from+"one", from+"Größe 2", from, from+"last", from+"orrery: exit status 3")
			h.forget()

			config["facility"] = "local3"
			config["tag"] = "my jobs"
			config["forward"] = "true"
			fence = nextFence()
			if r := m.run(processed(fence, `head -c 9000 /dev/zero | tr '\0' x`, "syslog", config)); !r.Succeeded ||
				len(r.Output) < execution.MaxOutputTail {
				t.Errorf("%+v", r)
			}
			from = fmt.Sprintf("local3.info my_jobs[%d.0.1] when it was written: ", fence)
			h.want(from+strings.Repeat("x", 7<<10), from+strings.Repeat("x", 9000-7<<10))
		})
	}
}

func TestLocalSyslog(t *testing.T) {
	for _, network := range []string{"unixgram", "unix"} {
		h := &inbox{t: t}
		path := filepath.Join(t.TempDir(), "log")
		hear := func(text []byte) {
			for line := range bytes.Lines(text) {
				h.message(rfc3164.NewMachine(rfc3164.WithBestEffort()).Parse(bytes.TrimSuffix(line, []byte("\n"))))
			}
		}
		if network == "unixgram" {
			conn, err := net.ListenPacket(network, path)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			go func() {
				b := make([]byte, 1<<16)
				for n, _, err := conn.ReadFrom(b); err == nil; n, _, err = conn.ReadFrom(b) {
					hear(b[:n])
				}
			}()
		} else {
			l, err := net.Listen(network, path)
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			go func() {
				for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
					var all bytes.Buffer
					_, _ = all.ReadFrom(conn)
					hear(all.Bytes())
					conn.Close()
				}
			}()
		}
		useLocalSyslog(t, filepath.Join(t.TempDir(), "none"), path)
		m := newMember(t)
		r := m.run(processed(7, "echo one; echo two", "syslog", nil))
		if string(r.Output) != "output goes to the member's syslog" {
			t.Errorf("%+v: %q", r, r.Output)
		}
		h.want("cron.info backup[7.0.1] when it was written: one", "cron.info backup[7.0.1] when it was written: two")
		m.Close()
	}
}

// The variables of Dkron's plugin are enough to configure it. If the receiver disconnects before its
// acknowledgement, the record is sent again.
func TestFluent(t *testing.T) {
	h := &inbox{t: t}
	calls := 0
	address := listen(t, nil, func(conn net.Conn) {
		var m fluent.MessageExt
		if err := m.DecodeMsg(msgp.NewReader(conn)); err != nil {
			t.Error(err)
			return
		}
		calls++
		if calls == 1 {
			return
		}
		record := m.Record.(map[string]any)
		h.add(fmt.Sprintf("%s %v %v %v %v %q",
			m.Tag, record["job_name"], record["execution"], record["attempt"], record["success"], record["message"]))
		if name, _ := os.Hostname(); record["host"] != name || time.Since(time.Time(m.Time)) > within {
			t.Errorf("%+v", m)
		}
		w := msgp.NewWriter(conn)
		_ = (&fluent.AckResp{Ack: m.Option["chunk"]}).EncodeMsg(w)
		_ = w.Flush()
	})
	host, port, _ := net.SplitHostPort(address)
	t.Setenv("FLUENTBIT_HOST", host)
	t.Setenv("FLUENTBIT_PORT", port)
	t.Setenv("FLUENTBIT_TAG", "jobs")
	m := newMember(t)
	r := m.run(processed(1, "echo one; echo two", "fluent", map[string]string{"forward": "true"}))
	if !r.Succeeded || string(r.Output) != "one\ntwo\n" {
		t.Errorf("%+v: %q", r, r.Output)
	}
	h.want(`jobs backup 1 1.0.1 true "one\ntwo\n"`)
	m.run(processed(2, "exit 1", "fluent", map[string]string{"tag": "mine"}))
	h.want(`jobs backup 1 1.0.1 true "one\ntwo\n"`, `mine backup 2 2.0.1 false "orrery: exit status 1\n"`)
}

// Output that is still undelivered when the agent stops is reported in its log.
func TestUndelivered(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var log bytes.Buffer
	m := boot(t, dir, "r1", func(c *executor.Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	address := "tcp://" + networktest.Address(t)
	m.run(processed(1, "echo one", "syslog", map[string]string{"address": address}))
	m.run(processed(2, "echo two", "syslog", map[string]string{"address": address}))
	m.Close()
	for _, want := range []string{
		`msg="output was not delivered" receiver="syslog at ` + address + `" job=backup attempt=1.0.1 error="dial tcp`,
		"attempt=2.0.1",
	} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("%s: want %s", log.String(), want)
		}
	}
}

// secureFluentd acts like Fluentd with a security section: it starts the handshake and only accepts
// records from clients that know its key. Fluentd writes its nonce as bytes, Fluent Bit as text.
func secureFluentd(t *testing.T, h *inbox, key string, asText bool) (address string) {
	return listen(t, nil, func(conn net.Conn) {
		const nonce = "\x00\xff0123456789abcd"
		helo := msgp.AppendArrayHeader(nil, 2)
		helo = msgp.AppendMapHeader(msgp.AppendString(helo, "HELO"), 3)
		helo = msgp.AppendString(helo, "nonce")
		if asText {
			helo = msgp.AppendString(helo, nonce)
		} else {
			helo = msgp.AppendBytes(helo, []byte(nonce))
		}
		helo = msgp.AppendString(msgp.AppendString(helo, "auth"), "")
		helo = msgp.AppendBool(msgp.AppendString(helo, "keepalive"), true)
		_, _ = conn.Write(helo)
		in := msgp.NewReader(conn)
		said, _ := in.ReadIntf()
		ping, _ := said.([]any)
		if len(ping) != 6 || ping[0] != "PING" {
			return
		}
		host, salt := ping[1].(string), ping[2].(string)
		good := fmt.Sprintf("%x", sha512.Sum512([]byte(salt+host+nonce+key))) == ping[3]
		pong := msgp.AppendBool(msgp.AppendString(msgp.AppendArrayHeader(nil, 5), "PONG"), good)
		for _, word := range map[bool][]string{
			true:  {"", "logs", fmt.Sprintf("%x", sha512.Sum512([]byte(salt+"logs"+nonce+key)))},
			false: {"shared_key mismatch", "", ""},
		}[good] {
			pong = msgp.AppendString(pong, word)
		}
		_, _ = conn.Write(pong)
		var m fluent.MessageExt
		if !good || m.DecodeMsg(in) != nil {
			return
		}
		h.add(fmt.Sprint(m.Record.(map[string]any)["message"]))
		if m.Option["chunk"] == "" {
			return
		}
		w := msgp.NewWriter(conn)
		_ = (&fluent.AckResp{Ack: m.Option["chunk"]}).EncodeMsg(w)
		_ = w.Flush()
	})
}

func TestFluentWithASharedKey(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, key := range map[string]string{"key": "s3cret\n", "other": "another", "empty": "\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(key), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ keyFile, ack, refused string }{
		{"key", "true", ""},
		{"key", "false", ""},
		{"other", "true", "the receiver rejected the shared key: shared_key mismatch"},
		{"empty", "true", "empty is empty"},
		{"none", "true", "no such file"},
		{"", "true", "set sharedKeyFile"},
		{"", "false", "set sharedKeyFile"},
	} {
		for _, asText := range []bool{false, true} {
			h := &inbox{t: t}
			config := map[string]string{
				"address":    "tcp://" + secureFluentd(t, h, "s3cret", asText),
				"requestAck": c.ack,
			}
			if c.keyFile != "" {
				config["sharedKeyFile"] = filepath.Join(dir, c.keyFile)
			}
			data := t.TempDir()
			t.Cleanup(func() { stopSupervisor(t, data) })
			var log bytes.Buffer
			m := boot(t, data, "r1", func(c *executor.Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
			m.run(processed(nextFence(), "echo one", "fluent", config))
			if c.refused == "" {
				h.want("one\n")
			}
			m.Close()
			lost := strings.Contains(log.String(), "not delivered")
			if lost != (c.refused != "") || !strings.Contains(log.String(), c.refused) {
				t.Errorf("%+v: %s", c, log.String())
			}
			h.mu.Lock()
			if len(h.of) > 0 != (c.refused == "") {
				t.Errorf("%+v: it has %q", c, h.of)
			}
			h.mu.Unlock()
		}
	}
}

// Fluentd closes every connection with a reset. Output that it has read is not sent again.
func TestReceiverClosesWithReset(t *testing.T) {
	t.Parallel()
	for processor, config := range map[string]map[string]string{"fluent": {"requestAck": "false"}, "syslog": {}} {
		h := &inbox{t: t}
		config["address"] = "tcp://" + listen(t, nil, func(conn net.Conn) {
			_ = conn.(*net.TCPConn).SetLinger(0)
			if all, _ := io.ReadAll(conn); bytes.Contains(all, []byte("the output")) {
				h.add("the output")
			}
		})
		dir := t.TempDir()
		var log bytes.Buffer
		m := boot(t, dir, "r1", func(c *executor.Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
		m.run(processed(nextFence(), "echo the output", processor, config))
		h.want("the output")
		m.Close()
		if strings.Contains(log.String(), "not delivered") {
			t.Errorf("%s: %s", processor, log.String())
		}
	}
}

// rsyslog is a real rsyslog that listens on loopback.
type rsyslog struct {
	plain, secure, packets string // addresses
	strict                 string // requires a client certificate
	socket, written        string // paths
	certificate, key       string // paths
}

func newRsyslog(t *testing.T, driver string) *rsyslog {
	program, err := exec.LookPath("rsyslogd")
	if err != nil {
		if program = "/usr/sbin/rsyslogd"; !exists(program) {
			longtest.Missing(t, "rsyslog", "apt-get install rsyslog rsyslog-gnutls rsyslog-openssl")
		}
	}
	if found, _ := filepath.Glob("/usr/lib*/*/rsyslog/lmnsd_" + driver + ".so"); len(found) == 0 {
		longtest.Missing(t, "rsyslog", "the driver "+driver+" is not installed")
	}
	dir := t.TempDir()
	certificate, key := certificateOf(t, "logs")
	s := &rsyslog{
		plain:       networktest.Address(t),
		secure:      networktest.Address(t),
		packets:     networktest.Address(t),
		strict:      networktest.Address(t),
		socket:      filepath.Join(dir, "log"),
		written:     filepath.Join(dir, "written"),
		certificate: certificate,
		key:         key,
	}
	port := func(address string) string {
		_, port, _ := net.SplitHostPort(address)
		return port
	}
	config := fmt.Sprintf(`
global(workDirectory="%[1]s" DefaultNetstreamDriverCAFile="%[7]s" DefaultNetstreamDriverCertFile="%[7]s" DefaultNetstreamDriverKeyFile="%[8]s")
module(load="imtcp")
module(load="imudp")
module(load="imuxsock" SysSock.Use="off")
input(type="imtcp" address="127.0.0.1" port="%[2]s")
input(type="imtcp" address="127.0.0.1" port="%[3]s" StreamDriver.Name="%[5]s" StreamDriver.Mode="1" StreamDriver.AuthMode="anon")
input(type="imtcp" address="127.0.0.1" port="%[6]s" StreamDriver.Name="%[5]s" StreamDriver.Mode="1" StreamDriver.AuthMode="x509/certvalid")
input(type="imudp" address="127.0.0.1" port="%[4]s")
input(type="imuxsock" socket="%[1]s/log")
template(name="seen" type="string" string="%%syslogfacility-text%%.%%syslogseverity-text%% %%programname%%[%%procid%%]:%%msg%%\n")
action(type="omfile" file="%[1]s/written" template="seen")
`, dir, port(s.plain), port(s.secure), port(s.packets), driver, port(s.strict), certificate, key)
	if err := os.WriteFile(filepath.Join(dir, "conf"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, "-n", "-f", filepath.Join(dir, "conf"), "-i", filepath.Join(dir, "pid"))
	var said strings.Builder
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Log(said.String())
		}
	})
	eventually(t, "rsyslog", func() bool { return exists(s.socket) })
	// Only this one is tried: a connection that ends before its handshake can stop rsyslog 8.2302 from reading any.
	eventually(t, "rsyslog", func() bool {
		conn, err := net.Dial("tcp", s.plain)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	return s
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// wrote returns what rsyslog has written of an attempt, once the last line is there.
func (s *rsyslog) wrote(t *testing.T, by string, fence uint64, last string) string {
	t.Helper()
	id, seen := fmt.Sprintf("backup[%d.0.1]:", fence), ""
	eventually(t, "the last line by "+by, func() bool {
		all, _ := os.ReadFile(s.written)
		seen = ""
		for line := range strings.Lines(string(all)) {
			if from, text, _ := strings.Cut(line, id); text != "" {
				seen += from + strings.TrimPrefix(text, " ") // the traditional format has one more
			}
		}
		return strings.HasSuffix(seen, last+"\n")
	})
	return seen
}

// A real rsyslog receives the output over every transport, and its refusal of a member is noticed.
func TestRealRsyslog_long(t *testing.T) {
	longtest.Only(t)
	for _, driver := range []string{"gtls", "ossl"} {
		t.Run(driver, func(t *testing.T) {
			s := newRsyslog(t, driver)
			useLocalSyslog(t, s.socket)
			dir := t.TempDir()
			var log bytes.Buffer
			m := boot(t, dir, "r1", func(c *executor.Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
			for name, config := range map[string]map[string]string{
				"tcp": {"address": "tcp://" + s.plain}, "udp": {"address": "udp://" + s.packets}, "the member's": nil,
				"tcp in lines": {"address": "tcp://" + s.plain, "framing": "lines"},
				"tls":          {"address": "tls://" + s.secure, "tlsRootCAsFile": s.certificate},
				"tls with a certificate": {
					"address":               "tls://" + s.strict,
					"tlsRootCAsFile":        s.certificate,
					"tlsCertificateFile":    s.certificate,
					"tlsCertificateKeyFile": s.key,
				},
			} {
				fence := nextFence()
				m.run(processed(fence, `echo one; printf 'Größe 2\n\n5 <3>last'; exit 3`, "syslog", config))
				want := "cron.err one\ncron.err Größe 2\ncron.err \ncron.err 5 <3>last\ncron.err orrery: exit status 3\n"
				if got := s.wrote(t, name, fence, "exit status 3"); got != want {
					t.Errorf("%s: it wrote\n%s\nwant\n%s", name, got, want)
				}
			}
			m.run(processed(nextFence(), "echo one", "syslog", map[string]string{
				"address":        "tls://" + s.strict,
				"tlsRootCAsFile": s.certificate,
			}))
			m.Close()
			if !strings.Contains(log.String(), "output was not delivered") {
				t.Errorf("that it refuses a member without a certificate is not noticed: %s", log.String())
			}
		})
	}
}

// Output may contain data that only the job's user should see.
func TestOutputFilePermissions(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	for name, test := range map[string]struct{ folder, want os.FileMode }{
		"open to all":               {0o755, 0o600},
		"made for a group":          {0o750 | os.ModeSetgid, 0o640},
		"its group may only search": {0o710 | os.ModeSetgid, 0o600},
	} {
		dir := filepath.Join(t.TempDir(), "logs")
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(dir, test.folder); err != nil {
			t.Fatal(err)
		}
		p := startOf(nextFence(), "echo said")
		p.Run.Processors = map[string]*orrerypb.Processor{"files": {Config: map[string]string{"log_dir": dir}}}
		r := m.run(p)
		files, err := os.ReadDir(dir)
		if err != nil || len(files) != 1 {
			t.Fatalf("%s: %v, %v: %s", name, files, err, r.Output)
		}
		if info, err := files[0].Info(); err != nil || info.Mode() != test.want {
			t.Errorf("%s: the file is %v, %v; want %v", name, info.Mode(), err, test.want)
		}
	}
}

// useLocalSyslog replaces the paths of the local syslog for one test.
func useLocalSyslog(t testing.TB, paths ...string) {
	before := processor.LocalSyslog
	processor.LocalSyslog = paths
	t.Cleanup(func() { processor.LocalSyslog = before })
}
