package repotest

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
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

// limits maps the rows of docs/reference/limits.md, by their first words, to the constants they show.
var limits = []struct {
	row, dir, constant string
	kind               limitKind
}{
	{"body", "cmd/internal/httpapi", "maxBody", inBytes},
	{"list of jobs to plan", "cmd/internal/httpapi", "maxList", inBytes},
	{"jobs in a list", "cmd/internal/service/plan", "maxJobs", inNumbers},
	{"one job in a list", "cmd/internal/api/definition", "maxElementBytes", inBytes},
	{"values in one job", "cmd/internal/api/definition", "maxValues", inNumbers},
	{"lines and list items", "cmd/internal/service/plan", "maxYAMLValues", inNumbers},
	{"list to plan with", "cmd/internal/httpapi", "maxPlan", inBytes},
	{"jobs sent with", "cmd/internal/service/plan", "maxDeclared", inBytes},
	{"lists longer than", "cmd/internal/httpapi", "maxLists", inNumbers},
	{"invalid jobs", "cmd/internal/service/plan", "maxListedErrors", inNumbers},
	{"request line", "cmd/internal/httpapi", "maxHeaders", inBytes},
	{"`Idempotency-Key`", "cmd/internal/service/gateway", "maxKey", inBytes},
	{"a browser's session", "cmd/internal/httpapi", "sessionLifetime", inTime},
	{"responses compressed", "cmd/internal/httpapi", "maxCompressors", inNumbers},
	{"time to send the headers", "cmd/internal/httpapi", "headerTimeout", inTime},
	{"time to send a body", "cmd/internal/httpapi", "minProgress", inBytes},
	{"time to send a body", "cmd/internal/httpapi", "stallTimeout", inTime},
	{"concurrent requests", "cmd/internal/httpapi", "maxRequests", inNumbers},
	{"wrong tokens", "cmd/internal/httpapi", "freeGuesses", inNumbers},
	{"unauthenticated connections", "cmd/internal/cluster/transport", "maxHandshakes", inNumbers},
	{"unauthenticated connections", "cmd/internal/cluster/gossip", "maxStreams", inNumbers},
	{"client connections", "cmd/internal/httpapi", "maxConnections", inNumbers},
	{"results of all items", "store/internal/values", "MaxResultBytes", inBytes},
	{"steps of a canary", "internal/job", "maxCanarySteps", inNumbers},
	{"executions of a job that wait for an", "internal/gate", "MaxUnapproved", inNumbers},
	{"jobs in a cluster", "store/internal/limits", "MaxJobs", inNumbers},
	{"name", "internal/check", "maxNameBytes", inBytes},
	{"schedule", "internal/schedule", "maxScheduleText", inBytes},
	{"all text in one job", "internal/check", "MaxDefinitionBytes", inBytes},
	{"all text in one webhook", "internal/job", "maxWebhookBytes", inBytes},
	{"output of one webhook", "internal/job", "maxFilled", inBytes},
	{"total input", "internal/job", "maxSpent", inBytes},
	{"computed time layout", "internal/job", "maxLayout", inBytes},
	{"`expectBody`", "internal/option", "maxRegexpBytes", inBytes},
	{"`expectBody`", "internal/option", "maxRegexpParts", inNumbers},
	{"parents", "internal/job", "maxNeeds", inNumbers},
	{"parents", "internal/placement", "maxTags", inNumbers},
	{"retries", "internal/job", "maxRetries", inNumbers},
	{"`queue_limit`", "internal/job", "maxQueueLimit", inNumbers},
	{"`queue_limit`", "internal/job", "maxMisfireMax", inNumbers},
	{"`queue_limit`", "internal/job", "maxHistory", inNumbers},
	{"failures, misses and repairs", "store/internal/history", "asideKept", inNumbers},
	{"calendars in a cluster", "internal/schedule", "MaxCalendars", inNumbers},
	{"pauses in a cluster", "internal/pause", "MaxPauses", inNumbers},
	{"all text in one calendar", "internal/check", "MaxDefinitionBytes", inBytes},
	{"versions kept of each", "store/internal/catalog", "VersionsKept", inNumbers},
	{"entries in `days`", "internal/schedule", "maxDays", inNumbers},
	{"days by which", "internal/schedule", "maxMove", inNumbers},
	{"patterns in a pause", "internal/pause", "maxPatterns", inNumbers},
	{"`for` of a pause", "internal/pause", "maxPauseFor", inTime},
	{"time for which an ended pause", "internal/pause", "PauseKept", inTime},
	{"entries of [undone work](../fix/owed.md#limits) of a job", "internal/attention", "MaxUndone", inNumbers},
	{"due times in a backfill", "internal/schedule", "MaxFires", inNumbers},
	{"defined scopes", "internal/access", "MaxScopes", inNumbers},
	{"[remote workers]", "internal/placement", "MaxRemoteWorkers", inNumbers},
	{"tokens in a cluster", "internal/access", "MaxTokens", inNumbers},
	{"logins in a cluster", "internal/access", "MaxLogins", inNumbers},
	{"life of a token", "internal/access", "MaxTokenLife", inTime},
	{"time for which an expired token", "store/internal/access", "expiredKept", inTime},
	{"logins of one person", "store/internal/access", "LoginsKept", inNumbers},
	{"parameters of a job", "internal/job", "MaxValues", inNumbers},
	{"size of an execution's values", "internal/job", "MaxValueBytes", inBytes},
	{"key of a booking", "internal/job", "MaxBookingKey", inBytes},
	{"time after an execution", "internal/job", "BookingKept", inTime},
	{"bookings in a cluster", "store/internal/txn", "BookingBytesKept", inBytes},
	{"booked executions of one job", "store/internal/txn", "MaxBookedAhead", inNumbers},
	{"triggers of a job", "internal/job", "maxTriggers", inNumbers},
	{"file and broker triggers", "store/internal/limits", "MaxWatches", inNumbers},
	{"files that match", "cmd/internal/watch", "MaxFiles", inNumbers},
	{"test runs of one scope that hold", "internal/placement", "MaxTestHolds", inNumbers},
	{"resources in a cluster", "internal/placement", "MaxResources", inNumbers},
	{"entries in `uses`", "internal/placement", "maxUses", inNumbers},
	{"`resources` of a member", "cmd/internal/agent/config", "maxResources", inNumbers},
	{"label of an imported", "cmd/internal/api/definition/holidays", "maxLabel", inBytes},
	{"years listed", "cmd/internal/api/definition/holidays", "listedYears", inNumbers},
	{"days that one import", "cmd/internal/api/definition/holidays", "maxWork", inNumbers},
	{"of one attempt", "cmd/internal/executor/spool", "maxAttempt", inBytes},
	{"of all attempts", "cmd/internal/executor/spool", "maxTotal", inBytes},
	{"age", "cmd/internal/executor/spool", "maxAge", inTime},
	{"unsent outputs", "cmd/internal/executor/offload", "maxWaiting", inNumbers},
	{"copies of archived output", "cmd/internal/executor/offload", "maxCopiedBytes", inBytes},
	{"in the record", "internal/execution", "MaxOutputTail", inBytes},
	{"passed to the children", "internal/execution", "MaxChainOutput", inBytes},
	{"in the agent's log", "cmd/internal/executor/processor", "MaxOutput", inBytes},
	{"to a log receiver", "cmd/internal/executor/processor", "MaxOutput", inBytes},
	{"text in one `syslog` message", "cmd/internal/executor/processor", "maxSyslogText", inBytes},
	{"attempts whose output waits", "cmd/internal/executor/processor", "maxUndelivered", inNumbers},
	{"redirects", "cmd/internal/executor/call", "maxRedirects", inNumbers},
	{"one response to a grpc job", "cmd/internal/executor/call", "maxMessage", inBytes},
	{"method descriptions", "cmd/internal/executor/call", "maxDescriptors", inBytes},
	{"size of a secret", "actors", "MaxSecret", inBytes},
	{"secrets in a cluster", "store/internal/secrets", "MaxSecrets", inNumbers},
	{"secrets that a job", "actors", "maxSecrets", inNumbers},
	{"history that waits", "store/internal/archive", "OutboxBytes", inBytes},
	{"changes shown", "store/internal/audit", "MaxRows", inNumbers},
	{"age of these", "store/internal/audit", "MaxAge", inTime},
	{"executions whose traces wait", "cmd/internal/agent/telemetry", "maxQueuedTraces", inNumbers},
	{"length", "cmd/internal/cli/rehearsecmd", "maxRehearsed", inTime},
	{"repetitions", "cmd/internal/cli/rehearsecmd", "maxSeeds", inNumbers},
	{"file of members", "cmd/internal/cli/rehearsecmd", "maxMembersFile", inBytes},
	{"file of definitions", "cmd/internal/cli/definitions", "MaxFileSize", inBytes},
	{"time before the day", "cmd/internal/service/rehearse", "maxLead", inTime},
	{"time after it", "cmd/internal/service/rehearse", "overtime", inTime},
	{"rehearsals that one member", "cmd/internal/httpapi", "maxRehearsals", inNumbers},
	{"length of one of them", "cmd/internal/service/rehearse/worker", "maxSpan", inTime},
	{"time for it", "cmd/internal/service/rehearse/worker", "Timeout", inTime},
	{"memory for it", "cmd/internal/service/rehearse/worker", "maxMemory", inBytes},
	{"slowdown", "cmd/internal/service/rehearse", "maxSlowdown", inNumbers},
	{"masked", "cmd/internal/executor/task", "MinMasked", inBytes},
}

// TestDocOfLimits compares docs/reference/limits.md with the constants.
func TestDocOfLimits(t *testing.T) {
	text, err := os.ReadFile("docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range limits {
		found := regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(l.row) + `[^|]*\|([^|]*)\|`).
			FindStringSubmatch(string(text))
		if found == nil {
			t.Errorf("no row begins with %s", l.row)
			continue
		}
		want := l.kind.write(constantOf(t, l.dir, l.constant))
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
		return fmt.Sprintf("%s,%03d", k.write(n/1000), n%1000)
	}
	return fmt.Sprint(n)
}

// constantOf evaluates a constant of the package in dir. It may consist of numbers and time units.
func constantOf(t *testing.T, dir, name string) int64 {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, path := range paths {
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(path, "_test.go") || !bytes.Contains(source, []byte(name)) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, source, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			spec, ok := node.(*ast.ValueSpec)
			if !ok || len(spec.Values) != 1 || spec.Names[0].Name != name {
				continue
			}
			units := strings.NewReplacer(
				"time.Hour", "3600000000000", "time.Minute", "60000000000", "time.Second", "1000000000",
			)
			result, err := types.Eval(
				token.NewFileSet(), nil, token.NoPos, units.Replace(types.ExprString(spec.Values[0])),
			)
			if err != nil {
				t.Fatalf("%s: %s: %v", path, name, err)
			}
			value, _ := constant.Int64Val(result.Value)
			return value
		}
	}
	t.Errorf("%s has no constant %s", dir, name)
	return 0
}
