package orrery_test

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

// limits maps the rows of docs/limits.md, by their first words, to the constants they show.
var limits = []struct {
	row, dir, constant string
	kind               limitKind
}{
	{"body", "cmd/internal/httpapi", "maxBody", inBytes},
	{"list of jobs to plan", "cmd/internal/httpapi", "maxList", inBytes},
	{"jobs in a list", "cmd/internal/httpapi", "maxJobs", inNumbers},
	{"one job in a list", "cmd/internal/definition", "maxElementBytes", inBytes},
	{"values in one job", "cmd/internal/definition", "maxValues", inNumbers},
	{"lines and list items", "cmd/internal/httpapi", "maxYAMLValues", inNumbers},
	{"list to plan with", "cmd/internal/httpapi", "maxPlan", inBytes},
	{"jobs sent with", "cmd/internal/httpapi", "maxDeclared", inBytes},
	{"lists longer than", "cmd/internal/httpapi", "maxLists", inNumbers},
	{"invalid jobs", "cmd/internal/httpapi", "maxListedErrors", inNumbers},
	{"request line", "cmd/internal/httpapi", "maxHeaders", inBytes},
	{"`Idempotency-Key`", "cmd/internal/httpapi", "maxKey", inBytes},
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
	{"name", ".", "maxNameBytes", inBytes},
	{"schedule", ".", "maxScheduleText", inBytes},
	{"all text in one job", ".", "maxJobBytes", inBytes},
	{"all text in one webhook", ".", "maxWebhookBytes", inBytes},
	{"output of one webhook", ".", "maxFilled", inBytes},
	{"total input", ".", "maxSpent", inBytes},
	{"computed time layout", ".", "maxLayout", inBytes},
	{"`expectBody`", ".", "maxRegexpBytes", inBytes},
	{"`expectBody`", ".", "maxRegexpParts", inNumbers},
	{"parents", ".", "maxNeeds", inNumbers},
	{"parents", ".", "maxTags", inNumbers},
	{"retries", ".", "maxRetries", inNumbers},
	{"`queue_limit`", ".", "maxQueueLimit", inNumbers},
	{"`queue_limit`", ".", "maxMisfireMax", inNumbers},
	{"`queue_limit`", ".", "maxHistory", inNumbers},
	{"calendars in a cluster", ".", "MaxCalendars", inNumbers},
	{"pauses in a cluster", ".", "MaxPauses", inNumbers},
	{"all text in one calendar", ".", "maxJobBytes", inBytes},
	{"versions kept of each", "store", "versionsKept", inNumbers},
	{"entries in `days`", ".", "maxDays", inNumbers},
	{"days by which", ".", "maxMove", inNumbers},
	{"patterns in a pause", ".", "maxPatterns", inNumbers},
	{"`for` of a pause", ".", "maxPauseFor", inTime},
	{"time for which an ended pause", ".", "PauseKept", inTime},
	{"due times in a backfill", ".", "MaxFires", inNumbers},
	{"defined scopes", ".", "MaxScopes", inNumbers},
	{"tokens and logins", ".", "MaxTokens", inNumbers},
	{"life of a token", ".", "MaxTokenLife", inTime},
	{"time for which an expired token", "store", "expiredKept", inTime},
	{"logins of one person", "store", "loginsKept", inNumbers},
	{"parameters of a job", ".", "MaxValues", inNumbers},
	{"size of a run's values", ".", "MaxValueBytes", inBytes},
	{"key of a booking", ".", "MaxBookingKey", inBytes},
	{"time after a run", ".", "BookingKept", inTime},
	{"bookings in a cluster", "store", "bookingBytesKept", inBytes},
	{"booked runs of one job", "store", "bookedAhead", inNumbers},
	{"triggers of a job", ".", "maxTriggers", inNumbers},
	{"file and broker triggers", "store", "MaxWatches", inNumbers},
	{"files that match", "cmd/internal/watch", "MaxFiles", inNumbers},
	{"resources in a cluster", ".", "MaxResources", inNumbers},
	{"entries in `uses`", ".", "maxUses", inNumbers},
	{"`resources` of a member", "cmd/internal/config", "maxResources", inNumbers},
	{"label of an imported", "cmd/internal/definition/holidays", "maxLabel", inBytes},
	{"years listed", "cmd/internal/definition/holidays", "listedYears", inNumbers},
	{"of one attempt", "cmd/internal/executor/spool", "maxAttempt", inBytes},
	{"of all attempts", "cmd/internal/executor/spool", "maxTotal", inBytes},
	{"age", "cmd/internal/executor/spool", "maxAge", inTime},
	{"in the record", ".", "MaxOutputTail", inBytes},
	{"passed to the children", ".", "MaxChainOutput", inBytes},
	{"in the agent's log", "cmd/internal/executor/processor", "MaxOutput", inBytes},
	{"to a log receiver", "cmd/internal/executor/processor", "MaxOutput", inBytes},
	{"text in one `syslog` message", "cmd/internal/executor/processor", "maxSyslogText", inBytes},
	{"attempts whose output waits", "cmd/internal/executor/processor", "maxUndelivered", inNumbers},
	{"redirects", "cmd/internal/executor/call", "maxRedirects", inNumbers},
	{"one response to a grpc job", "cmd/internal/executor/call", "maxMessage", inBytes},
	{"method descriptions", "cmd/internal/executor/call", "maxDescriptors", inBytes},
	{"size of a secret", "actors", "MaxSecret", inBytes},
	{"secrets in a cluster", "store", "secretsKept", inNumbers},
	{"secrets that a job", "actors", "maxSecrets", inNumbers},
	{"changes shown", "store", "auditKept", inNumbers},
	{"age of these", "store", "AuditMaxAge", inTime},
	{"executions whose traces wait", "cmd/internal/telemetry", "maxQueuedTraces", inNumbers},
	{"length", "cmd/orrery", "maxAhead", inTime},
	{"repetitions", "cmd/orrery", "maxSeeds", inNumbers},
	{"file of members", "cmd/orrery", "maxMembersFile", inBytes},
	{"file of definitions", "cmd/orrery", "maxDefinitions", inBytes},
	{"time before the day", "cmd/internal/rehearse", "maxLead", inTime},
	{"time after it", "cmd/internal/rehearse", "overtime", inTime},
	{"rehearsals that one member", "cmd/internal/httpapi", "maxRehearsals", inNumbers},
	{"length of one of them", "cmd/internal/httpapi", "maxRehearsalSpan", inTime},
	{"time for it", "cmd/internal/rehearse/worker", "Timeout", inTime},
	{"memory for it", "cmd/internal/rehearse/worker", "maxMemory", inBytes},
	{"slowdown", "cmd/internal/rehearse", "maxSlowdown", inNumbers},
	{"masked", "cmd/internal/executor/task", "MinMasked", inBytes},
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
		return fmt.Sprintf("%d,%03d", n/1000, n%1000)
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
			units := strings.NewReplacer("time.Hour", "3600000000000", "time.Minute", "60000000000", "time.Second", "1000000000")
			result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, units.Replace(types.ExprString(spec.Values[0])))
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
