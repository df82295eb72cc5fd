package option

import "testing"

func TestRedactOptions(t *testing.T) {
	for _, test := range []struct{ option, value, want string }{
		{"command", "backup --all", "backup --all"},
		{
			"command",
			"PGPASSWORD=x pg_dump -h db --token 'a b' --key /etc/key -u $ME",
			"PGPASSWORD=[redacted] pg_dump -h db --token [redacted] --key /etc/key -u $ME",
		},
		{"command", "PGPASSWORD=$PW curl https://me:pw@host/x", "PGPASSWORD=$PW curl https://[redacted]@host/x"},
		{
			"command",
			`curl -H "Authorization: Bearer x.y" --author x mail me@host`,
			`curl -H "Authorization: [redacted]" --author x mail me@host`,
		},
		{"env", "A=1,PGPASSWORD=x,y,B=2", "A=1,PGPASSWORD=[redacted],B=2"},
		{"env", "DSN=1\nTZ=UTC\nDEBUG=true", "DSN=[redacted],TZ=[redacted],DEBUG=true"},
		{"env", `{"A": "x", "B": "{{secret \"db\"}}"}`, `A=[redacted],B={{secret "db"}}`},
		{"env", `PW={{secret "db"}},X=secret://x`, `PW={{secret "db"}},X=secret://x`},
		{"env", `URL=pg://me:pw@h/{{secret "db"}}`, `URL=[redacted]{{secret "db"}}`},
		{"env", "what is this", "[redacted]"},
		{"headers", `["Accept: x","Authorization: Bearer z"]`, `["Accept: x","Authorization: [redacted]"]`},
		{"headers", "Accept: x\nX-Api-Key: z", `["Accept: x","X-Api-Key: [redacted]"]`},
		{"headers", `Authorization: Bearer {{secret "api"}}`, `Authorization: Bearer {{secret "api"}}`},
		{"url", "https://me:pw@host/p?a=1&token=2#x", "https://[redacted]@host/p?a=[redacted]&token=[redacted]#x"},
		{
			"url",
			`https://me:{{secret "pw"}}@host/p?a={{secret "a"}}`,
			`https://[redacted]{{secret "pw"}}@host/p?a={{secret "a"}}`,
		},
		{
			"url",
			"https://hooks.example.org:8443/services/T00000000000000001/B00000000000000001/x",
			"https://hooks.example.org:8443/services/[redacted]/[redacted]/x",
		},
		{
			"url",
			"https://a-long-name-of-1.example.org/what-the-nightly-backup-calls",
			"https://a-long-name-of-1.example.org/what-the-nightly-backup-calls",
		},
		{"url", "https://h/?a=x,yz&next=https://h", "https://h/?a=[redacted]&next=[redacted]"},
		{"url", "secret://hook", "secret://hook"},
		{
			"url",
			"nats://me:pw@nats-1.example.org:4222,nats://nats-2.example.org:4222",
			"nats://[redacted]@nats-1.example.org:4222,nats://nats-2.example.org:4222",
		},
		{"url", "127.0.0.1:9000/test.TestService/UpdateEverything", "127.0.0.1:9000/test.TestService/UpdateEverything"},
		{"api_key", "x", "[redacted]"},
		{"tlsCertificateKeyFile", "/etc/key.pem", "/etc/key.pem"},
		{"keep_children", "true", "true"},
		{"payload", "eA==", "[redacted]"},
		{"body", `{"a": "x", "b": "{{secret "db"}}"}`, `[redacted]{{secret "db"}}[redacted]`},
		{"saslPassword", "x", "[redacted]"},
	} {
		if got := Redact(map[string]string{test.option: test.value})[test.option]; got != test.want {
			t.Errorf("%s=%s: shown as\n%s, want\n%s", test.option, test.value, got, test.want)
		}
	}
}
