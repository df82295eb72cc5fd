package search

import "strings"

// days returns the day, month and weekday of cron expressions, most of which match the day of an instant.
func days(offset string) string {
	return strings.ReplaceAll("{* * *|* * *|* * *|* * *|* * *|* * *|<day @> * *|<day @> <month @> ?|<from-last @> * *|{L|LW} * *|<day @>W * *|<nth-workday @> * *|"+
		"<from-last-workday @> * *|* * <weekday @>|* * MON-FRI|? * <nth-weekday @>|* * <last-weekday @>|<day @> * <weekday 2d>|*/2 * <weekday @>}", "@", offset)
}

// schedules are those of each kind of job.
var schedules = map[string]string{
	"often": `{every {5s|7s|10s|20s|30s|1m}|cron "{*/10|*/15|*/20|7,37|0} * * * * *"|cron "{* * * * *|*/2 * * * *}"|cron "*/15 * * ` + days("0s") + `"}`,
	"daily": `cron "{{|0 |10 |0,20,40 }<minute 0s> ` + days("0s") +
		`|{|0 |5 }<minute 0s> * * *|{30|45|40,50,59} <minute -1s> ` + days("-1s") +
		`|{|15 }<minute 1m> ` + days("1m") + `|{|20 }<old-minute {0s|1m|20m}> * * *|{50 <minute -1s> * * *; 10 <minute 0s> * * *|5 <minute 0s> * * * <year 0s>}}"`,
	"once":   "at {20s|45s|<time 0s>|<time 15s>}",
	"long":   "every {9s|15s|25s}",
	"boot":   `cron "@reboot{||; 0 * * * * *}"`,
	"manual": "manually",
	"next":   "after <first>",
	"child":  "after <first> " + outcome,
	"join":   "needs <first> " + outcome + " {and|and|or} <second> " + outcome,
	"remote": `cron "{{*/20|0|7,37} * * * * *|10 <minute 0s> * * *}" elsewhere`,
}

const (
	moment   = "{1st|2nd|3rd|5th} {firing|assigning|starting|starting|finishing} <job>"
	overlap  = "overlap {skip|skip|replace|allow max-parallel {1|2|3}|queue|queue queue-limit 3|queue queue-limit 2 queue-keep {first|latest}}"
	retries  = "retries {1|2|3|4} {|backoff {1s|1s|2s factor 3 max 10s|1s factor 1.5|2s factor 1|500ms jitter 50%}|backoff 1s factor 2}"
	approval = "approval {|second-person} within {15s|40s}"
	items    = "each id in a, b, c, d"
	outcome  = "{||||on failure|on always|on always|on always|on {lost|always}}"
	limits   = "{timeout {2s|6s|10s}|deadline {5s|20s|1m}|timeout {2s|6s} deadline {9s|20s}}"

	quotas = "{|runs {1|2|4|8}|runs {2|4}} {|jobs 3} {|bookings {1|3}} {|tokens 1}"

	// payroll is a job whose due times differ between the rules of releases.
	payroll = `payroll cron "0 <minute 0s> <nth-workday 0s> * *" for-date previous days except <date -3d>`

	calendarLine = `calendar closed {<date {-1d|0d}>|<yearly {-1d|0d}>|<date -3d>..<date {-1d|0d}>|<date 0d>..<date 2d>|<date -2d>, <date 1d>|` +
		`"SAT,SUN", <yearly {-2d|1d}>|<weekday {-1d|0d}>|"<nth-weekday {-1d|0d}>"}`
	pauseOptions = `{from 20s until 50s|from <time -15s> until <time {5s|25s}>|from <now> until <later>|from <time {-5s|30s}>|cron "*/30 * * * * *" for 12s|` +
		`cron "0 * * * * *" for {20s|45s} {|zone Asia/Kathmandu} {|days except <date {-1d|0d}>}|cron "<minute {-1m|0s}> * * *" for {30s|70s}} ` +
		"{members role={web|db}|{|jobs <any>|jobs <any>|jobs often*, daily*|scope shop} {|missed skip|missed once|missed all}}"
	scopeLine = "scope shop {|members role=web|members server=true} run-as {any|shop|shop, admin|shop, admin|admin, shop} {|runs {1|2|4|8}}"
	backfill  = "backfill <job>{|||||, <any>} dates <date {-2d|-4d|-7d}>..<date {-2d|-1d|0d}> {|||latest-first|stop-on-failure|parallel 2 {|latest-first}}"
)

// features are the topics of what the product does.
var features = []*topic{
	pairs,
	{
		name: "basics", percent: 100,
		options: []template{
			{85, localJob, "takes {100ms|1s|2s|3s|4s|8s|13s|500ms..4s|3s..15s}"},
			{40, localJob, "fails {20%|50%|50%|first 1|first 2|first 3|always|always}"},
			{10, localJob, "ignores term"},
			{10, localJob, "output {200|5000}"},
			{40, localJob, retries},
			{15, localJob, "retry-on {same|different|any}"},
			{10, localJob, "retry-after {failure|lost|any}"},
			{50, localJob, overlap},
			{25, localJob, "priority {10|5|-10}"},
			{25, localJob, "misfire {skip|once|all|all misfire-max 2}"},
			{10, localJob, "misfire-window {15s|30s|2m}"},
			{25, localJob, limits},
			{15, localJob, "start-deadline {2s|15s|1m}"},
			{15, localJob, "kill-grace {1s|3s}"},
			{15, localJob, "delivery {exclusive|at-least-once}"},
			{15, localJob, "on-lost {retry|fail|wait}"},
			{30, unless{localJob, having("each")}, "{on {role=web|role=web|role=db|role=web:2|server=false}|everywhere|everywhere on role=web}"},
			{30, anyJob, "{slow-after {2s|5s}|notify-on {always|failure|never}}"},
			{10, anyJob, "notify-before"},
			{8, anyJob, "zone {UTC|Europe/Berlin|America/New_York|Asia/Kathmandu|Pacific/Kiritimati}"},
			{25, cronJob, "gap {skip|shift}"},
			{30, cronJob, "repeat {first|last|both}"},
			{8, timedJob, "starts-at {20s|<time -10s>}"},
			{8, anyJob, "expires {<time 10s>|2m}"},
			{4, anyJob, "disabled"},
			{6, localJob, "ephemeral"},
			{12, anyJob, "history {1|5}"},
		},
		steps: []template{
			{50, localJob, "at <now> run <job>"},
			{30, localJob, "at <now>..<later> run <job> every {2s|7s}"},
			{35, anyJob, "at <now> toggle <job>{| // at <later> toggle <job>| // at <later> toggle <job>}"},
			{15, anyJob, "at <now> delete <job>{| // at <later> put <line>}"},
			{35, anyJob, "at {<now>|<now>..<later>|2nd starting <job>} cancel <job>"},
			{15, anyJob, "at <now> clear <job>"},
			{25, localJob, "at " + moment + " {put <edited>|put <edited>|cancel <job>|toggle <job>|run <job>|delete <job>}"},
			{15, anyJob, "at <now> pause scheduler // at <later> resume scheduler"},
		},
	},
	{
		name: "overlap", weight: 2,
		roles: []role{
			{"often", []string{"takes {13s|25s|3s..30s}", overlap}},
		},
		steps: []template{{50, oftenJob, "about every {10s|30s} {run|run|cancel} <job>"}},
	},
	{
		name: "retries", weight: 2,
		roles: []role{
			{"often", []string{"fails {50%|first 2|always}", retries, "{|retry-on {same|different}}"}},
			{"often", []string{"takes 3s..15s", limits, retries}},
		},
	},
	{
		name: "chains", weight: 2,
		roles: []role{
			{"often", []string{"fails 20%"}},
			{"child", []string{"fails {20%|50%}"}},
			{"join", nil},
		},
	},
	{
		name: "notifications", percent: 20, weight: 2,
		settings: []string{"{|notify-when {failure|recovery|missed|slow|all}}"},
		roles: []role{
			{"often", []string{"takes 1s..8s", "fails 50%", "{slow-after 5s|slow-after 5s|notify-on {always|failure}}"}},
		},
	},
	{
		name: "settings", percent: 60,
		settings: []string{
			"{||lost-after {25s|1m}}", "{||misfire-after {5s|20s}}", "{|||heartbeat {500ms|2s}}",
			"{||max-clock-skew {1s|5s}}", "{|||history-max-bytes 65536}", "{|||history-max-age 1m}",
			"{|||requests-kept 10}", "{|||requests-max-age 1m}",
		},
	},
	{
		name: "calendars", percent: 65, weight: 2,
		roles: []role{
			{"daily", []string{"days {except closed|only closed|except closed instead {next|previous}}"}},
			{"child", nil},
		},
		lines: []string{calendarLine},
		options: []template{
			{50, cronJob, `days {except closed|only closed|except closed instead {next|previous}|only MON-FRI except closed|except "SAT,SUN" instead next}`},
			{25, timedJob, "for-date {previous|next}"},
		},
		steps: []template{
			{50, anyJob, "at <now> put " + calendarLine},
			{
				15,
				anyJob,
				"{at <now> delete calendar closed|at <now> put calendar spare 12-31 // at <later> delete calendar spare}",
			},
			{40, localJob, "at <now> run <job> date <date {-2d|-1d|0d}>"},
		},
	},
	{
		name: "pauses", percent: 60, weight: 3,
		roles: []role{
			{"often", []string{"takes {1s|8s}", "fails 50%"}},
			{"child", nil},
		},
		lines:   []string{"pause hold " + pauseOptions, "{||pause other " + pauseOptions + "}"},
		options: []template{{40, failingJob, "pause-after {1|2 reads-date|3 latest-only}"}},
		steps: []template{
			{45, anyJob, "at <now> resume pause hold {|missed skip|missed once|missed all}"},
			{35, anyJob, "at <now> put pause hold " + pauseOptions},
			{20, anyJob, "at <now> delete pause hold"},
			{35, anyJob, "at <now> put pause extra from <now> jobs <job> {|missed all} // at <later> {resume|resume|delete} pause extra"},
			{20, localJob, "at " + moment + " put pause sudden from 0s {jobs <job>|members role=web} // at <now>..<end> delete pause sudden every 30s"},
			{20, localJob, "about every 20s release <job>"},
		},
	},
	{
		name: "waits", percent: 55, weight: 2,
		roles: []role{
			{"daily", []string{"takes {2s|13s|25s}", "{|fails 50%}"}},
			{"daily", []string{"waits for <first> {||on always|on failure}"}},
		},
		options: []template{{55, waitingJob, "waits for {<first>|<second>} {||on always|on failure}"}},
		steps: []template{
			{40, localJob, "at <now> run <job> date <date {-1d|0d}>"},
			{35, waitingJob, "at <now>..<end> release <job> every {15s|40s}"},
		},
	},
	{ // Run times count from five successes on.
		name: "finish-by", percent: 45, weight: 1,
		roles: []role{
			{"daily", []string{"takes {2s|6s}"}},
			{"next", []string{"takes {4s|20s}", "finish-by <clock {10s|20s|30s|1m}>"}},
		},
		options: []template{{55, datedJob, "finish-by <clock {10s|20s|30s|45s|1m|90s}>"}},
		steps:   []template{{70, dailyJob, "at 4500ms..<time -10s> run <job> every 8s"}},
	},
	{
		name: "backfills", percent: 70, weight: 2,
		roles: []role{
			{"daily", []string{"takes {2s|8s}", "{|fails 20%|fails 50%|fails first 1}", "{|retries 2 backoff {5s|15s}}"}},
			{"child", nil},
		},
		steps: []template{
			{100, dailyJob, "at <now> " + backfill + "{|| // at <later> cancel backfill <job> {|running}}"},
			{50, dailyJob, "at <now> " + backfill},
			{30, dailyJob, "at 8s " + backfill + " // at 1s after {1st|2nd|3rd} finishing <job> cancel backfill <job> {||running}"},
			{20, dailyJob, "about every 30s {cancel backfill <job> {|running}|repair <job>}"},
		},
	},
	{
		name: "parameters", percent: 60, weight: 2,
		roles: []role{
			{"often", []string{"results rows", "params n=0"}},
			{"child", []string{"params n=1, rows=0<from>", "{|results rows}"}},
			{"child", []string{"params n=2, rows=0<from>"}},
		},
		options: []template{
			{60, localJob, "results rows"},
			{65, localJob, "params n=0{|, rows=0|, path=none}<from>"},
		},
		steps: []template{
			{60, valuedJob, "at <now>..<later> run <job> with n=* every 15s"},
			{15, valuedJob, "at <now> backfill <job> dates <date -2d>..<date -1d> with n=7"},
			{15, valuedJob, "at <now> run <job> key p due <later> with n=5 // at <soon> put <job> manually {|params n, required}"},
		},
	},
	{
		name: "bookings", percent: 55, weight: 2,
		roles: []role{
			{"manual", []string{"takes {1s|8s}", "params n=0"}},
		},
		steps: []template{
			{60, localJob, "at <now> run <job> key k {|due <later>|due <time 0s>}{| // at <later> run <job> key k {|due <time 18s>}}"},
			{40, localJob, "at <now>..<later> run <job> key b-* {|due <later>} every {3s|10s}"},
			{40, localJob, "at <now> run <job> key c due {<time 20s>|<end>} // at <later> cancel booking <job> key c"},
			{50, valuedJob, "at <now>..<later> run <job> key v{|-*} {|due <later>} with n=* every 10s"},
			{30, failingJob, "at <now> run <job> key f // about every 15s {repair <job>|run <job> key f|cancel booking <job> key f}"},
		},
	},
	{
		name: "repairs", percent: 65, weight: 3,
		roles: []role{
			{"often", []string{"fails 50%", "results rows", "params n=0"}},
			{"child", []string{"fails 50%", "params n=0, rows=0"}},
			{"join", nil},
		},
		steps: []template{
			{100, failingJob, "at <now>..<end> repair <job> {||done|done with rows=0} every {20s|45s}"},
			{
				100,
				having("fails always"),
				"at <time 10s>..<end> repair <job> {|done|done with rows=0} every 30s",
			},
			{30, valuedJob, "at <now>..<end> repair <job> with n=* every 25s"},
			{40, localJob, "at {<now>|<time 20s>} repair <job> {||done} // at <now>..<end> repair <job> redo every 35s"},
		},
	},
	{
		name: "resources", percent: 55, weight: 3,
		roles: []role{
			{"often", []string{"takes {4s|13s}", "uses db={1|2}"}},
			{"often", []string{"takes {2s|8s}", "uses db={1|2} {|net=1}"}},
			{"often", []string{"takes 3s", "uses {db|net}=1"}},
		},
		lines: []string{"resource db capacity {2|2|3|4}", "resource net capacity {1|1|3}"},
		options: []template{
			{60, localJob, "uses {db=1|db=1|db=2|net=1|db=1 net=1|slots=2|gpu=1|db=1 slots=2|net=1 gpu={1|2}}"},
		},
		steps: []template{
			{50, anyJob, "at <now> put resource db capacity {0|1|4} // at <later> put resource db capacity {2|3}"},
			{15, anyJob, "at <now> delete resource net"},
		},
	},
	{
		name: "scopes", percent: 35, weight: 3,
		roles: []role{
			{"often", []string{"takes {8s|13s}", "scope shop"}},
			{"often", []string{"takes {3s|13s}", "scope shop", "{|each 4}"}},
		},
		lines: []string{
			"users m1 as {shop|shop, admin}",
			"{|users <member> as shop, admin|users <member> as admin}",
			scopeLine,
		},
		options: []template{{50, localJob, "scope shop {|||su admin}"}},
		steps:   []template{{60, anyJob, "at <now> put " + scopeLine}},
	},
	{
		name: "triggers", percent: 35, weight: 2,
		roles: []role{
			{"manual", []string{"watches /in/*", "params n=0, path=none"}},
			{"manual", []string{"listens topic", "params n=0"}},
		},
		options: []template{
			{40, localJob, "{watches /in/*|watches /in/a* settle 20s|listens topic|listens topic broker typo:1}"},
		},
		steps: []template{
			{
				80,
				having("watches"),
				"at <now>..<later> put file /in/{a|a-*} on <member> {|takes 8s} every 20s",
			},
			{30, having("watches"), "at <now> put file /in/b on m1 // at <later> delete file /in/b on m1"},
			{100, having("listens"), "at <now>..<later> put message topic with n=* every {3s|20s}"},
			{50, having("watches"), "at <now>..<later> put file /in/all-* on m1, <last> every 15s"},
			{40, having("(watches|listens)"), "at <now> put <edited>"},
		},
	},
	{
		name: "dkron", percent: 20, weight: 1,
		settings: []string{"{||compat dkron|compat none}", "{|dkron-placement}"},
		options:  []template{{40, anyJob, "compat {dkron|dkron|none}"}},
	},
	{ // Pings come on time, at any time or never.
		name: "elsewhere", percent: 100, weight: 2,
		roles: []role{
			{"remote", nil},
			{"child", nil},
		},
		options: []template{{70, remoteJob, "start-deadline {8s|15s|1m}"}, {50, remoteJob, "deadline {5s|15s}"}},
		steps: []template{
			{60, remoteJob, "at {20500ms|<now>}..<end> ping <job> start {|rid r-*} every {20s|30s|1m}"},
			{75, remoteJob, "at {23500ms|<now>}..<end> ping <job> {|exit 3} {|rid r-*} every {20s|30s|1m}"},
			{50, remoteJob, "at {<now>|firing <job>} ping <job> {|log|exit 1}"},
			{15, remoteJob, "at <now> ping <job> start // at <soon> {delete <job>|put <edited>|put <job> every 20s}"},
		},
	},
	{ // Runs for their own dates or with their own values fail, and are dismissed.
		name: "owed work", percent: 15, weight: 2, needs: []string{"attention"},
		roles: []role{
			{"daily", []string{"fails 50%", "params n=0"}},
			{"next", []string{"fails 20%"}},
		},
		steps: []template{
			{80, valuedJob, "at <now>..<end> run <job> {|date <date -1d>} with n={0|1} every 20s"},
			{80, failingJob, "at <now>..<end> run <job> date <date -2d> every 25s"},
			{80, failingJob, "at <now>..<end> dismiss <job> every {20s|45s}"},
		},
	},
	{ // The keys that choose another meaning than the usual one.
		name: "other meanings", percent: 15, weight: 1,
		needs: []string{"resources"},
		lines: []string{
			"pause chains from {20s|<now>} until <later> {|jobs <any>} holds {due|due|all} {|missed skip|missed once}",
		},
		options: []template{
			{50, timedJob, "working-days {starts|weekday-starts}"},
			{60, having("uses"), "resource-queue {1|2|20}"},
		},
		steps: []template{
			{40, anyJob, "at <now> put pause chains from 0s holds {due|all} // at <later> {resume|delete} pause chains"},
			{40, anyJob, "at 5500ms put " + payroll + " working-days weekday-starts // at <later> put " + payroll},
		},
	},
	{
		name: "items", percent: 50, weight: 3,
		roles: []role{
			{"often", []string{"lists ids {0..6|4} {|malformed 20%}"}},
			{"next", []string{"each id from <first>.ids", "takes 1s..4s", "fails {20%|50%}"}},
			{"child", nil},
		},
		options: []template{
			{60, localJob, "lists ids {0..3|0..6|4} {|malformed 20%}"},
			{65, unless{childJob, fanOutJob}, "each id from {ids|<first>.ids}"},
			{
				50,
				unless{localJob, fanOutJob},
				"each {1|3|7|id in a, b, c|id in a, b, c, d, e|id in a, a, b}",
			},
			{60, unless{having("each id in"), failingJob}, "fails for {a|b, d}"},
			{70, fanOutJob, "parallel {1|1|2|3|50%|1, 2|1, 50%}"},
			{40, fanOutJob, "stop-after {1|1|2|40%}"},
		},
		steps: []template{
			{70, fanOutJob, "at <now>..<end> repair <job> every {20s|45s}"},
			{30, fanOutJob, "at {2nd|5th} starting <job> {toggle <job>|cancel <job>|put pause turns from 0s jobs <job>} // at <now>..<end> release <job> every 40s"},
		},
	},
	{ // Items go on from job to job, and people handle single ones.
		name: "pipelines", percent: 25, weight: 3, needs: []string{"items"},
		roles: []role{
			{"often", []string{items, "takes 1s..3s", "fails {20%|50%|for b}", "results rows"}},
			{"next", []string{"each id from <first>", "params n=0, rows=0", "fails 20%", "{|member-of <first>}"}},
			{"next", []string{"{|each id from <first>}"}},
		},
		options: []template{{20, unless{childJob, fanOutJob}, "member-of <first>"}},
		steps: []template{
			{50, having("each"), "about every 20s repair <job> item {0|1|1, 2}"},
			{40, having("each"), "about every 30s repair <job> done {item {0|1} {|with rows=0}|skip item {1|2}}"},
			{40, having("each"), "{about every 10s|at {2nd|5th} starting <job>} cancel <job> item {1|2}"},
			{30, having("each id"), "at <now> run <job> item {b|a, c}"},
			{40, severalJob, "about every 30s {run <job>|repair <job>|repair <job> done|cancel <job>} item <member>"},
			{30, having("each .* params n"), "about every 20s repair <job> item {0|1} with n=*"},
		},
	},
	{
		name: "rolls", weight: 1, needs: []string{"items", "pipelines"}, worker: true,
		roles: []role{
			{"often", []string{"everywhere", "takes 1s..5s", "fails 20%", "parallel {1|2|1, 50%}"}},
			{"child", nil},
		},
	},
	{
		name: "approvals", percent: 15, weight: 2,
		roles: []role{
			{"often", []string{"results rows", "{|" + approval + "}"}},
			{"child", []string{approval, "params n=0, rows=0", "fails 20%"}},
		},
		options: []template{{25, localJob, approval}},
		steps: []template{
			{100, having("approval"), "about every {8s|20s} approve <job> {|by ops|by ops|by dev}"},
			{50, having("approval"), "about every 20s {run|repair} <job> by dev // about every 10s approve <job> by {dev|ops}"},
			{40, having("approval"), "about every 40s {reject <job> by ops|release <job>}"},
			{40, having("approval"), "at <now> put <edited>"},
		},
	},
	{
		name: "archive", percent: 20, weight: 2,
		settings: []string{
			"archive-at {1s|20s|<now>} {|archive-file-bytes 2048|archive-file-bytes 2048}",
			"{|archive-away {<now>..<later>|30s..100s} {|archive-outbox-bytes 8192}}",
		},
		roles: []role{
			{"often", []string{"{|history 1}"}},
		},
		steps: []template{{50, anyJob, "about every 40s flush archive"}},
	},
	{
		name: "remote workers", percent: 10, weight: 3, worker: true,
		lines: []string{
			"remote <last> tags role=web {||scope branch} {|forget-after {10s|40s|70s}} {||ephemeral}",
			"scope branch run-as any",
		},
		options: []template{{40, unless{having("on role=web"), having("scope")}, "scope branch"}},
		roles: []role{
			{"often", []string{"on role=web", "takes {2s|13s|25s}", retries, "{|secrets db|secrets db, api}"}},
			{"often", []string{"{everywhere|on server=false|everywhere on role=web}", "{|notify-secret db}"}},
		},
		steps: []template{{80, anyJob, "at <now> put secret db {||scope branch}{| // at <later> delete secret db}"}},
		faults: []template{
			{40, anyJob, "about every 30s drop-links remote"},
			{30, anyJob, "at <now> remove remote {|for 5s..40s}"},
			{40, anyJob, "at <now> {crash|leave|power-loss} remote for 5s..90s{| // at <soon> drain remote for 5s..1m}"},
			{30, anyJob, "at <now> clone remote for 10s..90s // at <soon> crash remote for {1s..5s|25s..50s}"},
			{50, anyJob, "about every 20s lie remote for 5s..30s from 5s"},
		},
	},
	{
		name: "quotas", weight: 2, needs: []string{"bookings"},
		lines: []string{"scope bank run-as any " + quotas},
		roles: []role{
			{"often", []string{"takes {8s|13s}", "scope bank"}},
			{"often", []string{"takes {3s|13s}", "scope bank", "{|each 4|everywhere}"}},
			{"child", nil},
		},
		steps: []template{
			{60, having("scope bank"), "at <now>..<end> run <job> key q-* due {<later>|<end>} every 10s"},
			{50, anyJob, "at <now> put scope bank run-as any " + quotas},
			{40, anyJob, "at <now> put third every 20s scope bank // at <later> put fourth every 20s scope bank"},
			{40, anyJob, "at <now> put token a scope bank // at <soon> put token b scope bank // at <later> delete token a"},
			{30, having("scope bank"), "at <now> detach job <job>"},
			{20, anyJob, "at <now> delete scope bank"},
		},
	},
	{
		name: "renames", percent: 15, weight: 2,
		roles: []role{{"often", []string{"takes {1s|8s}", "fails 20%"}}, {"child", nil}},
		steps: []template{
			{
				100, anyJob,
				"at <now> rename job <job> to renamed{| // at <later> {rename job renamed to <job>|put <line>|repair renamed|run renamed}}",
			},
			{30, localJob, "at {2nd|3rd} {finishing|firing} <job> rename job <job> to moved"},
			{30, anyJob, "at <now> put pause named from 0s jobs <job> // at <soon> rename job <job> to held // at <later> resume pause named"},
			{40, having("(pause-after|each|member-of|waits|approval|uses|watches|listens)"), "at <now> rename job {<job>|<first>} to other"},
			{10, anyJob, "at <now> rename job <job> to <any>"},
		},
	},
	{
		name: "attention", percent: 20,
		steps: []template{
			{80, failingJob, "about every 30s acknowledge job <job> {|for 20s}{| // at <now> unacknowledge job <job>}"},
			{40, anyJob, "at <now> acknowledge problem behind:m1 {|for 20s} // at <later> unacknowledge problem behind:m1"},
		},
	},
	{
		name: "administration", percent: 25, weight: 1,
		steps: []template{
			{50, anyJob, "at <now> apply batch put <edited> | {put added after <job>|delete <any>}"},
			{30, anyJob, "at <now> pause writes // at <soon> put <edited> // at <later> resume writes"},
			{20, anyJob, "at <now> put secret db // at <later> delete secret db"},
			{40, anyJob, "at <now> put cluster {misfire-after {5s|30s}|lost-after {25s|45s}|notify-when {failure|all}}"},
			{20, timedJob, "at <now> rerun early <job>"},
		},
	},
}
