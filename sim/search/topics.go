package search

import (
	"regexp"
	"strings"

	"github.com/orrery-scheduler/orrery/netsim"
)

// The tables below are templates for lines of a scenario. In them,
//
//	{a|b}       is one of the alternatives
//	<date -1d>  is a time near the occasion; see [occasion.write]
//	<job>       is the job that the template is for, <line> its definition, and <first> and <second> are two jobs above it
//	<from>      may be another parameter, from the results of its parent
//	<any>       is any job, and <member> any member
//	<now>       is a random time of the run, <later> is up to 45 s after it, and <end> is the end

// topic is a group of features that a scenario uses or leaves out together, so that each is also tested undisturbed by
// the others.
type topic struct {
	percent int // of the scenarios without faults
	lines   []string
	options []template
	steps   []template // "; at" begins another line
}

// template is an option of a job, or a step.
type template struct {
	percent int                                        // of the jobs or scenarios that it fits
	fits    interface{ MatchString(line string) bool } // the line of the job, from its name on
	text    string
}

// unless fits the lines that match its first expression and not its second.
type unless [2]*regexp.Regexp

func (u unless) MatchString(line string) bool {
	return u[0].MatchString(line) && !u[1].MatchString(line)
}

// The jobs that a template can fit. A job is named after its kind of schedule.
var (
	anyJob     = regexp.MustCompile(``)
	localJob   = regexp.MustCompile(`^(often|daily|once|manual|child|join)`)
	remoteJob  = regexp.MustCompile(`^remote`)
	dailyJob   = regexp.MustCompile(`^daily`)
	timedJob   = regexp.MustCompile(`^(often|daily|once|remote)`)
	cronJob    = regexp.MustCompile(`^\w+ cron`)
	childJob   = regexp.MustCompile(`^(child|join)`)
	waitingJob = regexp.MustCompile(`^(daily|often|child)[2-9]`)
	datedJob   = regexp.MustCompile(`^(daily|child|join|remote)`)
	failingJob = regexp.MustCompile(` fails `)
	valuedJob  = regexp.MustCompile(` params `)
	severalJob = regexp.MustCompile(` everywhere|:2`)
	fanOutJob  = regexp.MustCompile(` everywhere|:2| each `)
)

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
	"manual": "manually",
	"child":  "after <first> " + outcome,
	"join":   "needs <first> " + outcome + " {and|and|or} <second> " + outcome,
	"remote": `cron "{{*/20|0|7,37} * * * * *|10 <minute 0s> * * *}" elsewhere`,
}

const (
	outcome = "{||||on failure|on always|on always|on always|on {lost|always}}"
	limits  = "{timeout {2s|6s|10s}|deadline {5s|20s|1m}|timeout {2s|6s} deadline {9s|20s}}"

	calendarLine = `calendar closed {<date {-1d|0d}>|<yearly {-1d|0d}>|<date -3d>..<date {-1d|0d}>|<date 0d>..<date 2d>|<date -2d>, <date 1d>|` +
		`"SAT,SUN", <yearly {-2d|1d}>|<weekday {-1d|0d}>|"<nth-weekday {-1d|0d}>"}`
	pauseOptions = `{from 20s until 50s|from <time -15s> until <time {5s|25s}>|from <now> until <later>|from <time {-5s|30s}>|cron "*/30 * * * * *" for 12s|` +
		`cron "0 * * * * *" for {20s|45s} {|zone Asia/Kathmandu} {|days except <date {-1d|0d}>}|cron "<minute {-1m|0s}> * * *" for {30s|70s}} ` +
		"{members role={web|db}|{|jobs <any>|jobs <any>|jobs often*, daily*|scope shop} {|missed skip|missed once|missed all}}"
	scopeLine = "scope shop {|members role=web|members server=true} run-as {any|shop|shop, admin|shop, admin|admin, shop}"
	backfill  = "backfill <job>{|||||, <any>} dates <date {-2d|-4d|-7d}>..<date {-2d|-1d|0d}> {|||latest-first|stop-on-failure|parallel 2 {|latest-first}}"
)

// basics are in every scenario.
var basics = topic{
	options: []template{
		{85, localJob, "takes {100ms|1s|2s|3s|4s|8s|13s|500ms..4s|3s..15s}"},
		{40, localJob, "fails {20%|50%|50%|first 1|first 2|first 3|always|always}"},
		{10, localJob, "ignores term"},
		{10, localJob, "output {200|5000}"},
		{40, localJob, "retries {1|2|3|4} {|backoff {1s|1s|2s factor 3 max 10s|1s factor 1.5|2s factor 1|500ms jitter 50%}|backoff 1s factor 2}"},
		{15, localJob, "retry-on {same|different|any}"},
		{10, localJob, "retry-after {failure|lost|any}"},
		{50, localJob, "overlap {skip|skip|replace|allow max-parallel {1|2|3}|queue|queue queue-limit 3|queue queue-limit 2 queue-keep {first|latest}}"},
		{25, localJob, "priority {10|5|-10}"},
		{25, localJob, "misfire {skip|once|all|all misfire-max 2}"},
		{10, localJob, "misfire-window {15s|30s|2m}"},
		{25, localJob, limits},
		{15, localJob, "start-deadline {2s|15s|1m}"},
		{15, localJob, "kill-grace {1s|3s}"},
		{15, localJob, "delivery {exclusive|at-least-once}"},
		{15, localJob, "on-lost {retry|fail|wait}"},
		{30, localJob, "{on {role=web|role=web|role=db|role=web:2|server=false}|everywhere|everywhere on role=web}"},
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
		{35, anyJob, "at <now> toggle <job>{|; at <later> toggle <job>|; at <later> toggle <job>}"},
		{15, anyJob, "at <now> delete <job>{|; at <later> put <line>}"},
		{35, anyJob, "at {<now>|<now>..<later>|2nd starting <job>} cancel <job>"},
		{15, anyJob, "at <now> clear <job>"},
		{15, anyJob, "at <now> pause scheduler; at <later> resume scheduler"},
	},
}

var topics = []topic{
	{ // calendars and dates
		percent: 65,
		lines:   []string{calendarLine},
		options: []template{
			{50, cronJob, `days {except closed|only closed|except closed instead {next|previous}|only MON-FRI except closed|except "SAT,SUN" instead next}`},
			{25, timedJob, "for-date {previous|next}"},
		},
		steps: []template{
			{50, anyJob, "at <now> put " + calendarLine},
			{
				15,
				anyJob,
				"{at <now> delete calendar closed|at <now> put calendar spare 12-31; at <later> delete calendar spare}",
			},
			{40, localJob, "at <now> run <job> date <date {-2d|-1d|0d}>"},
		},
	},
	{ // pauses
		percent: 60,
		lines:   []string{"pause hold " + pauseOptions, "{||pause other " + pauseOptions + "}"},
		options: []template{{40, failingJob, "pause-after {1|2|3}"}},
		steps: []template{
			{45, anyJob, "at <now> resume pause hold {|missed skip|missed once|missed all}"},
			{35, anyJob, "at <now> put pause hold " + pauseOptions},
			{20, anyJob, "at <now> delete pause hold"},
			{35, anyJob, "at <now> put pause extra from <now> jobs <job> {|missed all}; at <later> {resume|resume|delete} pause extra"},
		},
	},
	{ // waiting for other jobs
		percent: 55,
		options: []template{{55, waitingJob, "waits for {<first>|<second>} {||on always|on failure}"}},
		steps: []template{
			{40, localJob, "at <now> run <job> date <date {-1d|0d}>"},
			{35, waitingJob, "at <now>..<end> release <job> every {15s|40s}"},
		},
	},
	{ // finish-by. Run times count from five successes on.
		percent: 45,
		options: []template{{55, datedJob, "finish-by <clock {10s|20s|30s|45s|1m|90s}>"}},
		steps:   []template{{70, dailyJob, "at 4500ms..<time -10s> run <job> every 8s"}},
	},
	{ // backfills
		percent: 70,
		steps: []template{
			{100, dailyJob, "at <now> " + backfill + "{||; at <later> cancel backfill <job> {|running}}"},
			{50, dailyJob, "at <now> " + backfill},
		},
	},
	{ // parameters and results
		percent: 60,
		options: []template{
			{60, localJob, "results rows"},
			{65, localJob, "params n=0{|, rows=0|, path=none}<from>"},
		},
		steps: []template{
			{60, valuedJob, "at <now>..<later> run <job> with n=* every 15s"},
			{15, valuedJob, "at <now> backfill <job> dates <date -2d>..<date -1d> with n=7"},
		},
	},
	{ // bookings
		percent: 55,
		steps: []template{
			{60, localJob, "at <now> run <job> key k {|due <later>|due <time 0s>}{|; at <later> run <job> key k {|due <time 18s>}}"},
			{40, localJob, "at <now>..<later> run <job> key b-* {|due <later>} every {3s|10s}"},
			{40, localJob, "at <now> run <job> key c due {<time 20s>|<end>}; at <later> cancel booking <job> key c"},
			{50, valuedJob, "at <now>..<later> run <job> key v{|-*} {|due <later>} with n=* every 10s"},
		},
	},
	{ // repairs
		percent: 65,
		steps: []template{
			{100, failingJob, "at <now>..<end> repair <job> {||done|done with rows=0} every {20s|45s}"},
			{
				100,
				regexp.MustCompile(` fails always `),
				"at <time 10s>..<end> repair <job> {|done|done with rows=0} every 30s",
			},
			{40, localJob, "at {<now>|<time 20s>} repair <job> {||done}"},
		},
	},
	{ // resources
		percent: 55,
		lines:   []string{"resource db capacity {2|2|3|4}", "resource net capacity {1|1|3}"},
		options: []template{
			{60, localJob, "uses {db=1|db=1|db=2|net=1|db=1 net=1|slots=2|gpu=1|db=1 slots=2|net=1 gpu={1|2}}"},
		},
		steps: []template{
			{50, anyJob, "at <now> put resource db capacity {0|1|4}; at <later> put resource db capacity {2|3}"},
			{15, anyJob, "at <now> delete resource net"},
		},
	},
	{ // scopes
		percent: 35,
		lines: []string{
			"users m1 as {shop|shop, admin}",
			"{|users <member> as shop, admin|users <member> as admin}",
			scopeLine,
		},
		options: []template{{50, localJob, "scope shop {|||su admin}"}},
		steps:   []template{{60, anyJob, "at <now> put " + scopeLine}},
	},
	{ // files and messages
		percent: 35,
		options: []template{
			{40, localJob, "{watches /in/*|watches /in/a* settle 20s|listens topic|listens topic broker typo:1}"},
		},
		steps: []template{
			{
				80,
				regexp.MustCompile(` watches `),
				"at <now>..<later> put file /in/{a|a-*} on <member> {|takes 8s} every 20s",
			},
			{30, regexp.MustCompile(` watches `), "at <now> put file /in/b on m1; at <later> delete file /in/b on m1"},
			{100, regexp.MustCompile(` listens `), "at <now>..<later> put message topic with n=* every {3s|20s}"},
		},
	},
	{ // Dkron's rules
		percent: 20,
		options: []template{{40, anyJob, "compat {dkron|dkron|none}"}},
	},
	{ // jobs elsewhere, whose pings come on time, at any time or never
		percent: 100,
		options: []template{{70, remoteJob, "start-deadline {8s|15s|1m}"}, {50, remoteJob, "deadline {5s|15s}"}},
		steps: []template{
			{60, remoteJob, "at {20500ms|<now>}..<end> ping <job> start {|rid r-*} every {20s|30s|1m}"},
			{75, remoteJob, "at {23500ms|<now>}..<end> ping <job> {|exit 3} {|rid r-*} every {20s|30s|1m}"},
			{50, remoteJob, "at {<now>|firing <job>} ping <job> {|log|exit 1}"},
		},
	},
}

// ownTopics returns the topics that a scenario uses by draws from their own streams, which leave the other scenarios as
// they are.
func ownTopics(salt uint64) (used []topic) {
	if netsim.Below(netsim.Stream(salt, "items"), 100) < uint64(items.percent) {
		used = append(used, items)
	}
	if netsim.Below(netsim.Stream(salt, "rules"), 100) < uint64(rules.percent) {
		used = append(used, rules)
	}
	if netsim.Below(netsim.Stream(salt, "owed"), 100) < uint64(owed.percent) {
		used = append(used, owed)
	}
	return used
}

// owed is about runs for their own dates or with their own values, which fail and are dismissed.
var owed = topic{
	percent: 15,
	steps: []template{
		{80, valuedJob, "at <now>..<end> run <job> {|date <date -1d>} with n={0|1} every 20s"},
		{80, failingJob, "at <now>..<end> run <job> date <date -2d> every 25s"},
		{80, failingJob, "at <now>..<end> dismiss <job> every {20s|45s}"},
	},
}

// rules is about the rules of earlier releases, and the keys that choose what they did.
var rules = topic{
	percent: 15,
	lines: []string{
		"pause chains from {20s|<now>} until <later> {|jobs <any>} holds {due|due|all} {|missed skip|missed once}",
	},
	options: []template{
		{50, localJob, "rules {6|6|7|8}"},
		{60, regexp.MustCompile(` uses `), "resource-queue {1|2|20}"},
	},
	steps: []template{
		{40, anyJob, "at <now> put pause chains from 0s holds {due|all}; at <later> {resume|delete} pause chains"},
	},
}

var items = topic{
	percent: 50,
	options: []template{
		{60, localJob, "lists ids {0..3|0..6|4} {|malformed 20%}"},
		{65, unless{childJob, severalJob}, "each id from {ids|<first>.ids}"},
		{
			50,
			unless{localJob, fanOutJob},
			"each {1|3|7|id in a, b, c {|fails for a}|id in a, b, c, d, e fails for b, d|id in a, a, b}",
		},
		{70, fanOutJob, "parallel {1|1|2|3|50%}"},
		{40, fanOutJob, "stop-after {1|1|2}"},
	},
	steps: []template{
		{70, fanOutJob, "at <now>..<end> repair <job> every {20s|45s}"},
		{30, fanOutJob, "at {2nd|5th} starting <job> {toggle <job>|cancel <job>|put pause turns from 0s jobs <job>}; at <now>..<end> release <job> every 40s"},
	},
}
