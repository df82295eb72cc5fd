package config

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

var update = flag.Bool("update", false, "rewrite the sample configuration")

const samplePath = "../../../../deploy/orrery.yml"

// headings precede keys in the sample.
var headings = map[string]string{
	"node-name":             "This member",
	"bind-addr":             "Network. Other members must be able to reach the gossip port (TCP and UDP) and the RPC port",
	"bootstrap-expect":      "The cluster",
	"connect":               "A remote worker, which only dials out",
	"encrypt":               "Security. Without encrypt, an agent only starts with dev, insecure or connect",
	"oidc-issuer":           "Login with the company's accounts, and the audit log",
	"slots":                 "Jobs on this member",
	"timezone":              "Cluster-wide settings: use the same values on all servers",
	"log-level":             "Logs",
	"webhook-endpoint":      "Webhooks, for jobs without their own",
	"notify":                "Notifications by mail and through other services",
	"statsd-addr":           "Metrics and traces, in addition to /metrics",
	"agent-run-max-retries": "Accepted for compatibility with Dkron, without effect",
}

// sampleText returns a configuration with all keys commented out.
func sampleText() string {
	var b strings.Builder
	b.WriteString("# /etc/orrery/orrery.yml: all keys, with their defaults. Each is also a flag (--rpc-port) and a variable\n" +
		"# (ORRERY_RPC_PORT); flags override variables, which override this file. SIGHUP applies changes of keys marked (reloadable).\n")
	for _, k := range keys {
		if k.aliasOf != "" {
			continue
		}
		if heading, ok := headings[k.name]; ok {
			fmt.Fprintf(&b, "\n# ---- %s\n", heading)
		}
		help := strings.TrimSuffix(k.help, "; repeatable")
		if k.reloadable {
			help += " (reloadable)"
		}
		fmt.Fprintf(&b, "\n# %s\n#%s: %s\n", help, k.name, sampleValue(k))
	}
	return b.String()
}

func sampleValue(k key) string {
	switch {
	case k.name == "resources":
		return "{}"
	case k.kind == kindTags:
		return "{role: web}"
	case k.name == "timezone":
		return "UTC"
	case k.kind == kindList || k.kind == kindLines:
		return "[]"
	case k.kind == kindBool && k.preset == nil:
		return "false"
	case k.kind == kindInt && k.preset == nil, k.kind == kindBandwidth:
		return "0"
	case k.kind == kindText:
		return fmt.Sprintf("%q", formatDefault(k.preset))
	}
	return formatDefault(k.preset)
}

func TestSampleConfigurationNamesAllKeys_golden(t *testing.T) {
	if *update {
		write(t, samplePath, sampleText())
	}
	have, err := os.ReadFile(samplePath)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(have), sampleText()); diff != "" {
		t.Errorf("orrery.yml is not what the keys say; make golden writes it (-have +want):\n%s", diff)
	}
}

// A sample that is uncommented is the default configuration.
func TestSampleConfigurationHoldsTheDefaults(t *testing.T) {
	var lines []string
	for line := range strings.Lines(sampleText()) {
		rest, ok := strings.CutPrefix(line, "#")
		if ok && !strings.HasPrefix(rest, " ") && !strings.HasPrefix(rest, "node-name") &&
			!strings.HasPrefix(rest, "tags") && !strings.HasPrefix(rest, "timezone") {
			lines = append(lines, rest)
		}
	}
	given := strings.Replace(strings.Join(lines, ""), `encrypt: ""`, "encrypt: "+secret, 1)
	uncommented, _, err := load(t, given, nil)
	if err != nil {
		t.Fatal(err)
	}
	preset, _, err := load(t, "", nil, "--encrypt="+secret)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(preset, uncommented, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("(-defaults +sample):\n%s", diff)
	}
}
