package option

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// The table is consistent: names are unique, defaults and old values parse, and no hint is itself
// an option.
func TestOptionTable(t *testing.T) {
	for _, s := range slices.Concat(executorSets, processorSets) {
		seen := map[string]bool{}
		for _, o := range s.Options {
			at := s.Name + "." + o.Name
			if seen[o.Name] || o.About == "" || s.About == "" {
				t.Errorf("%s: is there twice, or nothing is said about it", at)
			}
			seen[o.Name] = true
			for _, text := range []string{o.Default, o.Was} {
				if text == "" {
					continue
				}
				if err := o.check(text); err != nil {
					t.Errorf("%s: %v", at, err)
				}
			}
		}
		for _, o := range s.Options {
			for _, also := range o.Also {
				if seen[also] {
					t.Errorf("%s.%s: is also called %s, which is an option", s.Name, o.Name, also)
				}
			}
		}
	}
}

func TestOptionsAreChecked(t *testing.T) {
	tests := []struct {
		executor string
		values   map[string]string
		want     string // a part of the error; "": none
	}{
		{"shell", map[string]string{"command": "date"}, ""},
		{
			"docker",
			map[string]string{"image": "[::1]:5000/a/b_c:3.1@sha256:0f", "login": "secret://registry", "cpus": "0.5"},
			"",
		},
		{
			"docker",
			map[string]string{"image": `report:{{param "tag"}}`, "volumes": "/a b:/a:ro,z, cache:/cache\n/c:/c"},
			"",
		},
		{"docker", map[string]string{"command": "date"}, "image: missing"},
		{"docker", map[string]string{"image": "https://example.com/report"}, "image: expected a name"},
		{"docker", map[string]string{"image": "a/../b"}, "image: expected a name"},
		{"docker", map[string]string{"image": "a", "login": "hunter2"}, "login: expected user:password"},
		{"docker", map[string]string{"image": "a", "volumes": "./out:/out"}, "expected an absolute path"},
		{"docker", map[string]string{"image": "a", "volumes": "/a:/a,ro"}, "expected an absolute path"},
		{"docker", map[string]string{"image": "a", "volumes": `/{{param "dir"}}:/a`}, "cannot contain a parameter"},
		{"docker", map[string]string{"image": "a", "cpus": "NaN"}, "expected a number from 0.01"},
		{"docker", map[string]string{"image": "a", "command": "echo 'a"}, "cannot be split"},
		{"shell", nil, "command: missing"},
		{"shell", map[string]string{"command": " "}, "command: missing"},
		{"shell", map[string]string{"comand": "date"}, `"comand": shell has no such option; did you mean command?`},
		{"shell", map[string]string{"command": "date", "timout": "1s"}, "did you mean timeout?"},
		{"shell", map[string]string{"command": "date", "user": "bob"}, "did you mean su?"},
		{"shell", map[string]string{"command": "date", "workDir": "/"}, "did you mean cwd?"},
		{"shell", map[string]string{"command": "date", "colour": "red"}, "expected command, shell, env"},
		{
			"shell",
			map[string]string{"command": "date", "timeout": "soon"},
			`timeout "soon": expected a duration such as 90s`,
		},
		{
			"shell",
			map[string]string{"command": "date", "shell": "maybe"},
			`shell "maybe": expected true, false or the path`,
		},
		{"shell", map[string]string{"command": "date", "env": "nonsense"}, "variable 1 has no name"},
		{"shell", map[string]string{"command": "date", "payload": "*"}, "payload: expected base64"},
		{
			"shell",
			map[string]string{"command": "date", "mem_limit": "much"},
			`mem_limit "much": expected a positive size`,
		},
		{"shell", map[string]string{"command": "date", "mem_limit": "512"}, "512 bytes: expected at least 65536"},
		{"shell", map[string]string{"command": "date", "payload": "hello"}, "payload: expected base64"},
		{"shell", map[string]string{"command": "date", "payload": "hello world"}, "payload: expected base64"},
		{"shell", map[string]string{"command": "it's"}, "command: cannot be split into arguments"},
		{"shell", map[string]string{ // sent by a Terraform provider with every job
			"command":           "date",
			"timeout":           "9s",
			"project":           "dms",
			"mem_limit_kb":      "16384",
			"cwd":               "",
			"shell":             "false",
			"allowed_exitcodes": "0, 199, 255",
		}, ""},
		{
			"shell",
			map[string]string{"command": "date", "mem_limit_kb": "lots"},
			`mem_limit "lotsKB": expected a positive size`,
		},
		{"http", map[string]string{"url": "http://localhost"}, ""},
		{"http", map[string]string{"URL": "http://localhost"}, "did you mean url?"},
		{"http", map[string]string{"url": "localhost:80/x"}, "url: expected an http:// or https:// URL"},
		{"http", map[string]string{"url": "http://localhost", "expectCode": "2xx"}, ""},
		{
			"http",
			map[string]string{"url": "http://localhost", "expectCode": "ok"},
			`expectCode "ok": expected codes such as 200`,
		},
		{"http", map[string]string{"url": "http://localhost", "expect_code": "200"}, "did you mean expectCode?"},
		{"http", map[string]string{"url": "http://localhost", "expectBody": "("}, "expected a regular expression"},
		{
			"http",
			map[string]string{"url": "http://localhost", "expectBody": strings.Repeat("x{1000}", 11)},
			"repetitions expand to more than 10000 parts; use smaller counts in {}",
		},
		{
			"http",
			map[string]string{"url": "http://localhost", "expectBody": strings.Repeat("x", 5000)},
			"5000 bytes: expected at most 4096",
		},
		{
			"http",
			map[string]string{"url": "http://localhost", "headers": "token=secret"},
			`headers: entry 1 has no valid header name`,
		},
		{"kafka", map[string]string{"brokerAddress": "localhost:9092"}, "topic: missing"},
		{"nats", map[string]string{"url": "nats://a:4222, tls://b,c:4222", "subject": "x"}, ""},
		{"nats", map[string]string{"url": "secret://nats", "subject": "x"}, ""},
		{"nats", map[string]string{"url": `nats://me:{{secret "pw"}}@a,b`, "subject": "x"}, ""},
		{"nats", map[string]string{"url": "a", "subject": "x", "jetstream": "true"}, "did you mean jetStream?"},
		{"nats", map[string]string{"url": "a", "topic": "x"}, "did you mean subject?"},
		{
			"nats",
			map[string]string{"url": "http://a", "subject": "x"},
			"url: expected nats://host:port or tls:// or ws:// or wss://…",
		},
		{
			"nats",
			map[string]string{"url": "nats://me:se/cret@a:4222", "subject": "x"},
			"in a user or password, write %40 for @, %2F for / and so on",
		},
		{"kafka", map[string]string{"brokerAddress": "a,b:9092, [::1]:9092", "topic": "x"}, ""},
		{
			"kafka",
			map[string]string{"brokerAddress": "PLAINTEXT://a:9092", "topic": "x"},
			"brokerAddress: expected host:port",
		},
		{
			"kafka",
			map[string]string{"brokerAddress": "a", "topic": "x", "saslUsername": "me"},
			"saslUsername: requires saslPassword and saslMechanism",
		},
		{
			"kafka",
			map[string]string{
				"brokerAddress": "a",
				"topic":         "x",
				"saslUsername":  "me",
				"saslPassword":  "x",
				"saslMechanism": "md5",
			},
			"expected sha256 or sha512 or plain",
		},
		{"rabbitmq", map[string]string{"url": "amqp://guest:guest@localhost:5672/%2Fshop", "queue.name": "x"}, ""},
		{
			"rabbitmq",
			map[string]string{"url": `amqps://me:{{secret "pw"}}@a`, "queue.name": "x", "tlsRootCAsFile": "/ca.pem"},
			"",
		},
		{"rabbitmq", map[string]string{"url": "secret://mq", "queue.name": "x", "tlsRootCAsFile": "/ca.pem"}, ""},
		{
			"rabbitmq",
			map[string]string{"url": "amqp://a", "queue.name": "x", "tlsRootCAsFile": "/ca.pem"},
			"write amqps:// or remove the TLS options",
		},
		{
			"rabbitmq",
			map[string]string{"url": "a:5672", "queue.name": "x"},
			"url: expected amqp://host:port or amqps://…",
		},
		{"rabbitmq", map[string]string{"url": "amqp://a", "queue": "x"}, "did you mean queue.name?"},
		{
			"rabbitmq",
			map[string]string{"url": "amqp://a", "queue.name": "x", "message.base64": "eA=="},
			"did you mean message.base64Body?",
		},
		{"nats", map[string]string{"url": "me:pw@a", "subject": "x"}, "an address with a user needs the scheme"},
		{
			"grpc",
			map[string]string{
				"url":        "localhost:9000/test.TestService/Test",
				"body":       "",
				"headers":    "[]",
				"timeout":    "30",
				"expectCode": "0",
			},
			"",
		},
		{
			"grpc",
			map[string]string{"url": "[::1]:9000/shop.Orders.Close", "expectCode": "ok, NotFound, ALREADY_EXISTS"},
			"",
		},
		{"grpc", map[string]string{"url": "{{secret \"host\"}}/shop.Orders/Close"}, ""},
		{
			"grpc",
			map[string]string{"url": "http://localhost:9000/shop.Orders/Close"},
			"url: expected host:port/package.Service/Method",
		},
		{
			"grpc",
			map[string]string{"url": "localhost/shop.Orders/Close"},
			"url: expected host:port/package.Service/Method",
		},
		{
			"grpc",
			map[string]string{"url": "localhost:9000/shop.Orders/Close", "expectCode": "200"},
			`expectCode "200": expected numbers from 0 to 16 or names`,
		},
		{
			"grpc",
			map[string]string{"url": "localhost:9000/shop.Orders/Close", "metadata": "a: b"},
			"did you mean headers?",
		},
		{"gcppubsub", map[string]string{"project": "shop", "topic": "orders", "attributes": `{"to":"world"}`}, ""},
		{
			"gcppubsub",
			map[string]string{"project": "shop", "topic": "orders", "attributes": `[1]`},
			"attributes: expected an object of strings",
		},
		{
			"gcppubsub",
			map[string]string{"project": "shop", "topic": "orders"},
			"data: missing: expected data or attributes",
		},
	}
	for _, test := range tests {
		t.Run(fmt.Sprint(test.executor, test.values), func(t *testing.T) {
			set, _ := OfExecutor(test.executor)
			err := set.Check(test.values)
			if (test.want == "" && err != nil) ||
				(test.want != "" && (check.CodeOf(err) != check.Invalid || !strings.Contains(err.Error(), test.want))) {
				t.Errorf("got %v; want %q", err, test.want)
			}
			if err != nil && (strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "\n")) {
				t.Errorf("%v: shows a secret, or has more than one line", err)
			}
		})
	}
}

func TestOptionsAreRead(t *testing.T) {
	shell, _ := OfExecutor(ExecutorShell)
	call, _ := OfExecutor(ExecutorHTTP)
	read := func(s *Set, name, text string) *Values { return s.Read(map[string]string{name: text}) }
	pairs := func(all ...string) (made []Pair) {
		for i := 0; i < len(all); i += 2 {
			made = append(made, Pair{all[i], all[i+1]})
		}
		return made
	}
	tests := map[string]struct{ got, want any }{}
	add := func(name string, got, want any) { tests[name] = struct{ got, want any }{got, want} }
	for text, want := range map[string]string{
		"": "", "true": "/bin/sh", "yes": "/bin/sh", "ON": "/bin/sh", "1": "/bin/sh",
		"T": "/bin/sh", "no": "", "off": "", "0": "", "False": "",
		"/bin/bash": "/bin/bash", "bash": "bash", "of course": "", // as before values were checked
	} {
		add("shell "+text, read(shell, "shell", text).Shell("shell"), want)
	}
	for text, want := range map[string]time.Duration{
		"":      30 * time.Second,
		"10":    10 * time.Second,
		"10s":   10 * time.Second,
		"0":     0,
		"1.5":   1500 * time.Millisecond,
		"1h30m": 90 * time.Minute,
	} {
		add("timeout "+text, read(call, "timeout", text).Duration("timeout"), want)
	}
	for text, want := range map[string]string{
		"":            "[200 299 ]",
		"2xx":         "[200 299 ]",
		"200, 404":    "[200 404 ]",
		"200-202,5XX": "[200 202 500 599 ]",
		"204":         "[204 ]",
	} {
		codes := read(call, "expectCode", text).Codes("expectCode")
		shown := "["
		for code := range 1000 {
			if codes.Has(code) && (!codes.Has(code-1) || !codes.Has(code+1)) {
				shown += fmt.Sprint(code, " ")
			}
		}
		add("codes "+text, shown+"]", want)
	}
	for text, want := range map[string][]Pair{
		"A=1,B=2":                           pairs("A", "1", "B", "2"),
		"URL=mongodb://a:1,b:2/x?y=z":       pairs("URL", "mongodb://a:1,b:2/x?y=z"),
		"URL=mongodb://a:1,b:2/x?y=z,B=2":   pairs("URL", "mongodb://a:1,b:2/x?y=z", "B", "2"),
		"A=, B = x ,":                       pairs("A", "", "B", "x"),
		"LIST=a,b,c,discovery.type=single":  pairs("LIST", "a,b,c", "discovery.type", "single"),
		"A=1,b=2\nURL=x,y=z\r\n\n# none\n":  pairs("A", "1,b=2", "URL", "x,y=z"),
		"A=1,\n  B=2":                       pairs("A", "1", "B", "2"),
		"KEY=-----BEGIN\nabc=\n-----END":    pairs("KEY", "-----BEGIN\nabc=\n-----END"),
		`{"B": "x,y=z", "A": 1, "C": true}`: pairs("A", "1", "B", "x,y=z", "C", "true"),
		`["A=1,B=2", "C=3"]`:                pairs("A", "1,B=2", "C", "3"),
	} {
		add("env "+text, read(shell, "env", text).Variables("env"), want)
	}
	for text, want := range map[string][]Pair{
		`["Content-Type: application/json", "", "Host:x"]`: pairs("Content-Type", "application/json", "Host", "x"),
		`{"X-Count": 7, "Accept": "a, b"}`:                 pairs("Accept", "a, b", "X-Count", "7"),
		"Accept: text/html, */*\r\nAuthorization: Basic a:b\n": pairs(
			"Accept", "text/html, */*", "Authorization", "Basic a:b",
		),
		`[{"Accept": "x"}, {"Accept": "y"}]`: pairs("Accept", "x", "Accept", "y"),
		"[]":                                 {},
	} {
		add("headers "+text, read(call, "headers", text).Headers("headers"), want)
	}
	for text, want := range map[string]int64{
		"":        0,
		"512":     512,
		"512MB":   512 << 20,
		"1.5 gib": 3 << 29,
		"64Ki":    64 << 10,
		"7 bytes": 7,
	} {
		add("memory "+text, read(shell, "mem_limit", text).Size("mem_limit"), want)
	}
	add("memory of old", shell.Read(map[string]string{"mem_limit_kb": "16384"}).Size("mem_limit"), 16<<20)
	add(
		"memory, not the old",
		shell.Read(map[string]string{"mem_limit_kb": "16384", "mem_limit": "1MB"}).Size("mem_limit"),
		1<<20,
	)
	for _, text := range []string{"aGk/aGk=", " aGk/aGk=\n", "aGk/\r\naGk=\n"} {
		add("payload "+text, string(read(shell, "payload", text).Bytes("payload")), "hi?hi")
	}
	for _, name := range slices.Sorted(maps.Keys(tests)) {
		test := tests[name]
		if !reflect.DeepEqual(test.got, test.want) && fmt.Sprint(test.got) != fmt.Sprint(test.want) {
			t.Errorf("%q: got %q, want %q", name, test.got, test.want)
		}
	}
}

// The first error is kept, whatever is read after it.
func TestOptionErrors(t *testing.T) {
	shell, _ := OfExecutor(ExecutorShell)
	v := shell.Read(map[string]string{"timeout": "soon", "mem_limit": "much"})
	d := v.Duration("timeout")
	size := v.Size("mem_limit")
	command := v.Text("command")
	if d != 0 || size != 0 || command != "" {
		t.Errorf("read %v, %v and %q; want nothing", d, size, command)
	}
	if err := v.Err(); check.CodeOf(err) != check.Invalid || !strings.HasPrefix(err.Error(), `timeout "soon": `) {
		t.Errorf("error %v; want that of the time-out", err)
	}
	v = shell.Read(nil)
	v.Text("command")
	if v.Err() == nil || v.Has("command") {
		t.Errorf("no command, no error")
	}
}

// Any object survives the round trip through its text form.
func TestPairsRoundTrip(t *testing.T) {
	value := rapid.StringOf(rapid.SampledFrom([]rune(`aB=,; :"{}[]#é` + "\n'\\")))
	rapid.Check(t, func(t *rapid.T) {
		given := rapid.MapOfN(rapid.StringMatching(`[A-Za-z_][\w.-]*`), value, 0, 4).Draw(t, "variables")
		for name, read := range map[string]func(string) ([]Pair, error){
			"env":     parseVariables,
			"headers": parseHeaders,
		} {
			object, want := map[string]any{}, []Pair(nil)
			for _, key := range slices.Sorted(maps.Keys(given)) {
				v := given[key]
				if name == "headers" {
					v = strings.TrimSpace(strings.ReplaceAll(v, "\n", ""))
				}
				object[key] = v
				want = append(want, Pair{key, v})
			}
			text, err := TextOf(name, object)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := read(text); err != nil || !slices.Equal(got, want) {
				t.Fatalf("%s: %q became %q, which is read as %q, %v", name, want, text, got, err)
			}
		}
	})
}

// Unparseable values give a one-line error.
func TestNoTextPanics(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(rapid.String(), rapid.StringOf(rapid.SampledFrom([]rune(`1a=,-x{}[]":/ `+"\n")))).
			Draw(t, "text")
		for _, set := range slices.Concat(executorSets, processorSets) {
			for i := range set.Options {
				err := set.Options[i].check(text)
				if err != nil && (check.CodeOf(err) != check.Invalid || strings.Contains(err.Error(), "\n")) {
					t.Fatalf("%s.%s: %v", set.Name, set.Options[i].Name, err)
				}
			}
			if set.warnings != nil {
				set.warnings(set.Read(map[string]string{
					"command":    text,
					"env":        text,
					"headers":    text,
					"expectBody": text,
				}))
			}
		}
		check.Nearest(text, []string{"command", "", "é"})
	})
}

func TestContainerOptions(t *testing.T) {
	volumes, err := TextOf("volumes", []any{"/a:/a:ro,z", "cache:/cache"})
	got := dockerSet.Read(map[string]string{"volumes": volumes}).Mounts("volumes")
	if err != nil || !slices.Equal(got, []string{"/a:/a:ro,z", "cache:/cache"}) {
		t.Errorf("volumes: %q, %v", got, err)
	}
	if shown := Redact(map[string]string{"login": "ci:hunter2"}); shown["login"] != Redacted {
		t.Errorf("login is shown as %q", shown["login"])
	}
}
