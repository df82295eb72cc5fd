package task

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/option"
)

func TestMasks(t *testing.T) {
	m := MasksOf(map[string]string{
		"password": `p"ss wörd`,
		"short":    "abcde",
		"key":      "-----BEGIN KEY-----\nMIIEvQIBADAN\n  x\n-----END KEY-----\n",
		"empty":    "",
		"quote":    "it's/a$b <c>",
		"address":  "amqp://app:p%40ssword@mq/",
		"login":    "robot:registry-key",
	})
	for text, want := range map[string]string{
		`login with p"ss wörd!`:     "login with [redacted]!",
		`{"p": "p\"ss wörd"}`:       `{"p": "[redacted]"}`,
		"?p=p%22ss+w%C3%B6rd&x=1":   "?p=[redacted]&x=1",
		"/p%22ss%20w%C3%B6rd/":      "/[redacted]/",
		"cCJzcyB3w7ZyZA==":          "[redacted]",
		"abcde":                     "abcde",
		`+ P='it'\''s/a$b <c>'`:     "+ P='[redacted]'",
		`it\'s/a\$b\ \<c\>`:         "[redacted]",
		`P="it's/a\$b <c>"`:         `P="[redacted]"`,
		"it%27s/a%24b%20%3Cc%3E":    "[redacted]",
		"it's%2fa%24b%20%3cc%3e":    "[redacted]",
		"it&#39;s/a$b &lt;c&gt;":    "[redacted]",
		"login p@ssword refused":    "login [redacted] refused",
		"Basic YXBwOnBAc3N3b3Jk":    "Basic [redacted]",
		"wrong registry-key":        "wrong [redacted]",
		"key: MIIEvQIBADAN\n":       "key: [redacted]\n",
		"a BEGIN KEY and nothing":   "a BEGIN KEY and nothing",
		`p"ss wörp"ss wörd`:         `p"ss wör[redacted]`,
		"-----BEGIN KEY-----\nMIIE": "[redacted]\nMIIE",
	} {
		if got := m.Apply(text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

// However a text is split into writes, the result is the same: no secret, and everything else.
func TestMaskAcrossWrites(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		letters := rapid.StringOfN(rapid.SampledFrom([]rune("ab")), option.MinMasked, 9, -1)
		secrets := rapid.MapOfN(rapid.StringN(1, 3, -1), letters, 0, 3).Draw(rt, "secrets")
		var text strings.Builder
		for _, piece := range rapid.SliceOfN(
			rapid.OneOf(letters, rapid.SampledFrom([]string{"a", "b", "c"})), 0, 8,
		).Draw(rt, "text") {
			text.WriteString(piece)
		}
		m := MasksOf(secrets)
		whole := m.Apply(text.String())
		s, shown := masker{Masks: m}, ""
		for rest := text.String(); rest != ""; {
			n := rapid.IntRange(1, len(rest)).Draw(rt, "n")
			shown += string(s.write([]byte(rest[:n])))
			if hidden := len(s.held); hidden >= 20 {
				rt.Fatalf("%d bytes are held back", hidden)
			}
			rest = rest[n:]
		}
		if shown += string(s.flush()); shown != whole {
			rt.Fatalf("in pieces %q, as a whole %q", shown, whole)
		}
		plain := text.String()
		for _, secret := range secrets {
			if strings.Contains(shown, secret) {
				rt.Fatalf("%q is in %q", secret, shown)
			}
		}
		for part := range strings.SplitSeq(shown, string(mask)) {
			at := strings.Index(plain, part)
			if at < 0 {
				rt.Fatalf("%q of %q is not in %q", part, shown, text.String())
			}
			plain = plain[at+len(part):]
		}
		if len(secrets) == 0 && shown != text.String() {
			rt.Fatalf("%q became %q", text.String(), shown)
		}
	})
}

func TestUnreadableCA(t *testing.T) {
	_, err := (TLS{CAFile: "/no/such.pem"}).config()
	if err == nil || !strings.Contains(err.Error(), "tlsRootCAsFile: open /no/such.pem") {
		t.Errorf("error %v, want one that says why", err)
	}
}
