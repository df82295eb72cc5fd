package orrery_test

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/printer"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// limitKind is the unit of a limit.
type limitKind int

const (
	inBytes limitKind = iota
	inTime
	inNumbers
)

// limits maps the rows of docs/limits.md, by their first words, to the constants they show.
var limits = []struct {
	row, file, constant string
	kind                limitKind
}{
	{"body", "cmd/internal/httpapi/limit.go", "maxBody", inBytes},
	{"list of jobs to plan", "cmd/internal/httpapi/limit.go", "maxList", inBytes},
	{"jobs in a list", "cmd/internal/httpapi/declare.go", "maxJobs", inNumbers},
	{"one job in a list", "cmd/internal/api/decode_jobs.go", "maxListed", inBytes},
	{"values in one job", "cmd/internal/api/decode_walk.go", "maxValues", inNumbers},
	{"lines and list items", "cmd/internal/httpapi/job_write.go", "maxYAMLValues", inNumbers},
	{"list to plan with", "cmd/internal/httpapi/limit.go", "maxPlan", inBytes},
	{"jobs sent with", "cmd/internal/httpapi/declare.go", "maxDeclared", inBytes},
	{"lists longer than", "cmd/internal/httpapi/limit.go", "maxLists", inNumbers},
	{"invalid jobs", "cmd/internal/httpapi/declare.go", "maxLines", inNumbers},
	{"request line", "cmd/internal/httpapi/limit.go", "maxHeaders", inBytes},
	{"`Idempotency-Key`", "cmd/internal/httpapi/limit.go", "maxKey", inBytes},
	{"a browser's session", "cmd/internal/httpapi/browser.go", "sessionLasts", inTime},
	{"responses compressed", "cmd/internal/httpapi/response.go", "maxPackers", inNumbers},
	{"time to send the headers", "cmd/internal/httpapi/limit.go", "headersWithin", inTime},
	{"time to send a body", "cmd/internal/httpapi/limit.go", "pace", inBytes},
	{"time to send a body", "cmd/internal/httpapi/limit.go", "stillFor", inTime},
	{"concurrent requests", "cmd/internal/httpapi/limit.go", "maxRequests", inNumbers},
	{"wrong tokens", "cmd/internal/httpapi/auth.go", "freeGuesses", inNumbers},
	{"unauthenticated connections", "cmd/internal/cluster/transport/conn.go", "maxShaking", inNumbers},
	{"unauthenticated connections", "cmd/internal/cluster/gossip/transport.go", "maxStreams", inNumbers},
	{"client connections", "cmd/internal/httpapi/limit.go", "maxConnections", inNumbers},
	{"name", "job_name.go", "maxNameBytes", inBytes},
	{"schedule", "schedule_parse.go", "maxScheduleText", inBytes},
	{"all text in one job", "job_validate.go", "maxJobBytes", inBytes},
	{"all text in one webhook", "job_notify.go", "maxWebhookBytes", inBytes},
	{"output of one webhook", "job_notify_template.go", "maxFilled", inBytes},
	{"total input", "job_notify_template.go", "maxSpent", inBytes},
	{"computed time layout", "job_notify_template.go", "maxLayout", inBytes},
	{"`expectBody`", "options_kind.go", "maxRegexpBytes", inBytes},
	{"`expectBody`", "options_kind.go", "maxRegexpParts", inNumbers},
	{"parents", "job_validate.go", "maxNeeds", inNumbers},
	{"parents", "job_validate.go", "maxTags", inNumbers},
	{"retries", "job_validate.go", "maxRetries", inNumbers},
	{"`queue_limit`", "job_validate.go", "maxQueueLimit", inNumbers},
	{"`queue_limit`", "job_validate.go", "maxMisfireMax", inNumbers},
	{"`queue_limit`", "job_validate.go", "maxHistory", inNumbers},
	{"of one attempt", "cmd/internal/executor/spool/writer.go", "maxAttempt", inBytes},
	{"of all attempts", "cmd/internal/executor/spool/writer.go", "maxTotal", inBytes},
	{"age", "cmd/internal/executor/spool/writer.go", "maxAge", inTime},
	{"in the record", "execution.go", "MaxOutputTail", inBytes},
	{"passed to the children", "execution.go", "MaxChainOutput", inBytes},
	{"in the agent's log", "cmd/internal/executor/processor.go", "maxLogged", inBytes},
	{"to a log receiver", "cmd/internal/executor/processor.go", "maxLogged", inBytes},
	{"text in one `syslog` message", "cmd/internal/executor/syslog.go", "maxSyslogText", inBytes},
	{"attempts whose output waits", "cmd/internal/executor/deliver.go", "maxUndelivered", inNumbers},
	{"redirects", "cmd/internal/executor/redirect.go", "maxRedirects", inNumbers},
	{"one response to a grpc job", "cmd/internal/executor/grpc.go", "maxMessage", inBytes},
	{"method descriptions", "cmd/internal/executor/grpc_describe.go", "maxDescription", inBytes},
	{"size of a secret", "actors/gateway_job.go", "MaxSecret", inBytes},
	{"secrets in a cluster", "store/secrets.go", "secretsKept", inNumbers},
	{"secrets that a job", "actors/gateway_job.go", "maxSecrets", inNumbers},
	{"changes shown", "store/audit.go", "auditKept", inNumbers},
	{"age of these", "store/audit.go", "AuditMaxAge", inTime},
	{"executions whose traces wait", "cmd/internal/telemetry/traces.go", "tracesWaiting", inNumbers},
	{"length", "cmd/orrery/upcoming.go", "mostAhead", inTime},
	{"repetitions", "cmd/orrery/rehearse.go", "mostSeeds", inNumbers},
	{"file of members", "cmd/orrery/rehearse_source.go", "mostMembers", inBytes},
	{"file of definitions", "cmd/orrery/definitions.go", "maxDefinitions", inBytes},
	{"time before the day", "cmd/internal/rehearse/rehearsal.go", "mostLead", inTime},
	{"time after it", "cmd/internal/rehearse/rehearsal.go", "follow", inTime},
	{"rehearsals that one member", "cmd/internal/httpapi/rehearsal.go", "maxRehearsals", inNumbers},
	{"length of one of them", "cmd/internal/httpapi/rehearsal.go", "longestRehearsal", inTime},
	{"time for it", "cmd/internal/rehearse/apart/apart.go", "Longest", inTime},
	{"memory for it", "cmd/internal/rehearse/apart/apart.go", "mostMemory", inBytes},
	{"slowdown", "cmd/internal/rehearse/faults.go", "mostTimes", inNumbers},
	{"masked", "cmd/internal/executor/mask.go", "MinMasked", inBytes},
}

// TestDocOfLimits compares docs/limits.md with the constants.
func TestDocOfLimits(t *testing.T) {
	text, err := os.ReadFile("docs/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range limits {
		found := regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(l.row) + `[^|]*\|([^|]*)\|`).FindStringSubmatch(string(text))
		if found == nil {
			t.Errorf("no row begins with %s", l.row)
			continue
		}
		want := l.kind.write(constantOf(t, l.file, l.constant))
		if !regexp.MustCompile(`(?:^|[^\d,])` + regexp.QuoteMeta(want) + `\b`).MatchString(found[1]) {
			t.Errorf("%s: the page says%s, and %s is %s", l.row, found[1], l.constant, want)
		}
	}
}

func (k limitKind) write(n int64) string {
	switch d := time.Duration(n); {
	case k == inTime && d%(24*time.Hour) == 0:
		return fmt.Sprint(n/int64(24*time.Hour), " days")
	case k == inTime && d%time.Hour == 0:
		return fmt.Sprint(n/int64(time.Hour), " h")
	case k == inTime && d > time.Minute && d%time.Minute == 0:
		return fmt.Sprint(n/int64(time.Minute), " min")
	case k == inTime:
		return fmt.Sprint(n/int64(time.Second), " s")
	case k == inBytes:
		for i, unit := range []string{"GiB", "MiB", "KiB"} {
			if size := int64(1) << (30 - 10*i); n >= size {
				return fmt.Sprint(n/size, " ", unit)
			}
		}
		return fmt.Sprint(n, " bytes")
	case n >= 1000:
		return fmt.Sprintf("%d,%03d", n/1000, n%1000)
	}
	return fmt.Sprint(n)
}

// constantOf evaluates a constant made of numbers and units of time.
func constantOf(t *testing.T, path, name string) (value int64) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	found := false
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || len(spec.Values) != 1 || spec.Names[0].Name != name {
			return true
		}
		var text strings.Builder
		_ = printer.Fprint(&text, files, spec.Values[0])
		plain := strings.NewReplacer("time.Hour", "3600000000000", "time.Minute", "60000000000", "time.Second", "1000000000").Replace(text.String())
		result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, plain)
		if err != nil {
			t.Fatalf("%s: %s: %v", path, name, err)
		}
		value, found = constant.Int64Val(result.Value)
		return false
	})
	if !found {
		t.Fatalf("%s has no constant %s", path, name)
	}
	return value
}
