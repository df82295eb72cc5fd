//go:build linux

package web_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api/schema"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/web"
)

// modules tests the parts that need no agent: a script, and its expected result.
var modules = map[string]struct{ script, want string }{
	"a refresh keeps rows in place": {`
		const { listing } = await import("/ui/jobs/list.js");
		let all = ["a", "b", "d"].map((name) => ({ name, n: 1 }));
		const one = async (name) => all.find((row) => row.name === name) ?? null;
		const list = listing(async (start, end) => ({ rows: all.slice(start, end), total: all.length }), one);
		const says = () => list.rows.map((row) => row.name + row.n + (row.gone ? "gone" : "")).join(" ") + ", changes " + list.changes;
		const signal = new AbortController().signal;
		await list.load(signal);
		all = ["a", "c", "d"].map((name) => ({ name, n: 2 }));
		await list.refresh(0, 3, signal);
		const renewed = says();
		await list.load(signal, true);
		return renewed + "; " + says();`,
		"a2 b1gone d2, changes 2; a2 c2 d2, changes 0"},
	"the checkboxes edit notify.when and nothing else": {`
		const { triggersIn, withTriggers } = await import("/ui/notifications.js");
		const said = (text) => triggersIn(text)?.join("+") ?? "unreadable";
		const made = withTriggers("name: a\nschedule: '@daily'\n", ["slow"]);
		const owned = "notify:\n    # the night shift\n    on: failure\n    after:\n        url: http://h/when\nname: a";
		return [made, said(made), withTriggers(made, []), withTriggers(owned, ["failure", "missed"]), withTriggers(owned, []) === owned,
			said("notify:\n  when:\n  - failure # or\n  - missed\n  slow_after: 1h"), withTriggers("notify:\n  when:\n  - failure\n  slow_after: 1h", ["slow"]),
			said("notify: {when: [slow]}"), withTriggers("notify: {when: [slow]}", []), said("name: a")].join("|");`,
		"name: a\nschedule: '@daily'\nnotify:\n  when: [slow]\n|slow|name: a\nschedule: '@daily'\n|" +
			"notify:\n    when: [failure, missed]\n    # the night shift\n    after:\n        url: http://h/when\nname: a|true|" +
			"failure+missed|notify:\n  when: [slow]\n  slow_after: 1h|unreadable|notify: {when: [slow]}|"},
	"addresses in a text become links, and nothing else does": {`
		const { linked } = await import("/ui/parts.js");
		const { h } = await import("/ui/dom.js");
		const says = (text) => [...h("p", null, linked(text)).childNodes].map((n) => (n.tagName ? "<" + n.textContent + " " + n.getAttribute("href") + ">" : n.data)).join("");
		return ["See http://w/a_(b), (or https://w/c).", "[the runbook](https://w/r?a=1#b)!", "[x](javascript:alert(1)) data:text/html,x"].map(says).join("|");`,
		"See <http://w/a_(b) http://w/a_(b)>, (or <https://w/c https://w/c>).|<the runbook https://w/r?a=1#b>!|[x](javascript:alert(1)) data:text/html,x"},
	"texts are shown by their fields": {`
		const { isWithheld } = await import("/ui/markers.js");
		const { reasonText, sentencesOf, withoutFields } = await import("/ui/parts.js");
		const { h } = await import("/ui/dom.js");
		const says = (why, brief) => sentencesOf(why, brief).map((sentence) => {
			const p = h("p", null, sentence);
			return p.textContent + (p.querySelector("a")?.getAttribute("href") ?? "");
		}).join("+");
		const why = { text: "Try one failed. See run 7", sentences: [
			[{ text: "Try one", short: "It" }, { text: " failed." }],
			[{ text: "See " }, { text: "run 7", execution: "7" }],
		] };
		const timed = sentencesOf({ sentences: [[{ text: "then", at: "2026-01-02T03:04:05Z" }]] });
		const parts = [{ warning: "a: b", field: "a", message: "b" }, { warning: "at 3: e", line: 3, message: "e" }];
		return [
			reasonText({ reason: "waits: m is full", waits_for: "m is full" }),
			reasonText({ reason: "timeout", waits_for: "a retry" }),
			reasonText({ waits_for: "a pause" }),
			says(why), says(why, true), says({ text: "Attempt 1 of 1 of execution 7. From an older release." }, true),
			h("p", null, timed).querySelector("time").getAttribute("datetime").slice(0, 19),
			withoutFields({ warnings: ["a: b", "c: d", "at 3: e"], warning_parts: parts }).join("+"),
			isWithheld("a job of scope s"), isWithheld("job"),
		].join("|");`,
		"m is full|timed out||Try one failed.+See run 7#/executions/7|It failed.+See run 7#/executions/7|" +
			"Attempt 1 of 1 of execution 7. From an older release.|2026-01-02T03:04:05|b+c: d+at 3: e|true|false"},
	"a time on a clock is an instant, also when DST skips or repeats it": {`
		const { instantOf, wallClock } = await import("/ui/days.js");
		return [["2026-03-29T02:30", "Europe/Berlin"], ["2026-10-25T02:30", "Europe/Berlin"], ["2026-10-25T03:00", "Europe/Berlin"], ["2026-09-06T00:00", "America/Santiago"], ["2026-01-01T00:00", "Asia/Kathmandu"]]
			.map(([text, zone]) => instantOf(text, zone).toISOString().slice(5, 16) + " is " + wallClock(instantOf(text, zone), zone).slice(11)).join(", ");`,
		"03-29T01:30 is 03:30, 10-25T00:30 is 02:30, 10-25T02:00 is 03:00, 09-06T04:00 is 01:00, 12-31T18:15 is 00:00"},
	"a weekly pause repeats on the weekday of its zone": {`
		const { definitionOf } = await import("/ui/calendar/pause.js");
		const from = new Date("2027-01-02T23:30Z"), until = new Date("2027-01-03T01:00Z");
		const p = definitionOf({ whom: "members", which: "role=db, dc=a", from, until, repeat: "weekly", missed: "all", reason: "" }, "Europe/Berlin");
		return [p.pause, p.schedule, p.for, p.timezone, p.until, p.missed, JSON.stringify(p.members)].join("|");`,
		`members-weekly-0030|30 0 * * SUN|90m|Europe/Berlin|||{"role":"db","dc":"a"}`},
	"whether failures are getting worse": {`
		const { direction } = await import("/ui/now/trend.js");
		return [[0, 9], [1, 0], [14, 3], [3, 2], [90, 100], [110, 100], [3, 14]].map(([now, before]) => direction(now, before)[0]).join("|");`,
		"No recent failures|Getting worse|Getting worse|About the same|About the same|About the same|Getting better"},
	"a new order does not count as new rows": {`
		const { listing } = await import("/ui/jobs/list.js");
		let all = ["a", "b", "c"].map((name) => ({ name }));
		const list = listing(async (start, end) => ({ rows: all.slice(start, end), total: all.length }), async () => null);
		const signal = new AbortController().signal;
		await list.load(signal);
		all = [all[1], all[2], all[0]];
		await list.refresh(0, 3, signal);
		return list.rows.map((row) => row.name).join("") + " " + list.changes;`,
		"abc -1"},
	"the next page has no row twice, and none that came before it": {`
		const { listing } = await import("/ui/jobs/list.js");
		let all = Array.from({ length: 250 }, (_, i) => ({ name: String(1000 + 2 * i) }));
		const list = listing(async (start, end) => ({ rows: all.slice(start, end), total: all.length }), async () => null);
		const signal = new AbortController().signal;
		await list.load(signal);
		all = [{ name: "1001" }, ...all].sort((a, b) => a.name - b.name);
		await list.more(signal);
		await list.more(signal);
		return list.rows.length + " " + new Set(list.rows.map((row) => row.name)).size + " " + list.rows.at(-1).name;`,
		"250 250 1498"},
	"a range is chosen, and all but one": {`
		const { selection } = await import("/ui/jobs/selection.js");
		const chosen = selection(() => ["a", "b", "c", "d"], () => {});
		chosen.set("b", true, false);
		chosen.set("d", true, true);
		const range = chosen.names.join("");
		chosen.everything();
		const all = chosen.all && chosen.has("not yet read");
		chosen.set("c", false, false);
		return [range, all, chosen.all, chosen.names.join("")].join(" ");`,
		"bcd true false abd"},
	"an execution names the members that attempted it": {`
		const { where } = await import("/ui/executions/attempts.js");
		const says = (...names) => where({ attempts: names.map((node_name) => ({ node_name })) });
		return [says(), says("m1", "m1"), says("m1", "m3", "m1"), says("m1", "m2", "m3")].join("; ");`,
		"; m1; m1, m3; 3 members"},
	"an attempt is found by its number": {`
		const { attemptOf } = await import("/ui/executions/attempts.js");
		const x = { attempts: Array.from({ length: 10 }, (_, i) => ({ n: i + 4 })) };
		return [attemptOf(x, 0), attemptOf(x, 4), attemptOf(x, 11), attemptOf(x, 3), attemptOf({}, 1)].map((found) => found?.n).join(" ");`,
		"13 4 11 3 "},
	"whether a server may fail": {`
		const { quorum, verdict } = await import("/ui/cluster/members.js");
		const says = (servers, alive) => {
			const names = Array.from({ length: servers }, (_, i) => "s" + i);
			return verdict(quorum(names.map((node) => ({ node, voter: true })), names.map((Name, i) => ({ Name, statusText: i < alive ? "alive" : "failed" })))).text;
		};
		return [says(1, 1), says(2, 2), says(3, 3), says(3, 2), says(3, 1), says(4, 4), says(5, 5), says(5, 4), verdict({ all: 3, alive: 3, needed: 2, spare: 1 }, false).text].join("\n");`,
		`One server: no job starts while it is down.
2 servers: scheduling stops if one fails.
3 servers: the cluster survives the loss of one.
2 of 3 servers answer: scheduling stops if one more fails.
1 of 3 servers answer: too few to elect a leader.
4 servers: the cluster survives the loss of one.
5 servers: the cluster survives the loss of two.
4 of 5 servers answer: the cluster survives the loss of one more.
3 servers: there is no leader.`},
	"what is crowded, beside what is always so": {`
		const { sentence } = await import("/ui/calendar/heatmap.js");
		const says = (...counts) => sentence({
			buckets: counts.map((count, i) => ({ at: new Date(Date.UTC(2020, 11, 22, i)).toISOString(), count, jobs: [] })).filter(({ count }) => count),
			total: counts.reduce((a, b) => a + b), cut: false,
		}, "UTC");
		return [says(0, 0), says(1, 0, 2), says(514, 514, 515), says(100, 100, 900, 100), says(0, 0, 40)].join("\n");`,
		`Nothing is due on these days.
3 job starts, never many at once.
1 543 job starts, spread evenly over the hours.
1 200 job starts. The busiest hour is Tue 22 Dec 2020, 02:00, with 900 starts.
40 job starts. The busiest hour is Tue 22 Dec 2020, 02:00, with 40 starts.`},
	"days with a DST change": {`
		const { hourOf, midnight } = await import("/ui/days.js");
		const zone = "Europe/Berlin";
		const hours = (from, to) => (midnight(to, zone) - midnight(from, zone)) / 3600e3;
		const [from, to] = hourOf("2026-10-25", 2, zone);
		return [hours("2026-10-25", "2026-10-26"), hours("2026-03-29", "2026-03-30"), midnight("2026-10-26", zone).toISOString(), (to - from) / 3600e3, hourOf("2026-03-29", 2, zone)].join(" ");`,
		"25 23 2026-10-25T23:00:00.000Z 2 "},
	"a chain is drawn in layers, without crossings, whatever the order of its jobs": {`
		const { layout } = await import("/ui/chain/layout.js");
		const sizes = { along: 100, across: 40, between: 60, beside: 10 };
		const edges = ["a c", "b d", "c e", "d e", "a e", "x y"].map((text) => ({ from: text[0], to: text[2] }));
		const draw = (names, lines) => {
			const { jobs } = layout(names, lines, sizes);
			return [...jobs].sort().map(([name, at]) => name + at.along / 160).join(" ") + " " + ((jobs.get("a").across < jobs.get("b").across) === (jobs.get("c").across < jobs.get("d").across));
		};
		const says = draw([..."abcdexy"], edges);
		const [one, other] = [layout([..."abcdexy"], edges, sizes), layout([..."yxedcba"], [...edges].reverse(), sizes)];
		const same = [...one.jobs].every(([name, at]) => other.jobs.get(name).across === at.across);
		return says + " " + same + " " + layout(["a", "b"], [{ from: "a", to: "b" }, { from: "b", to: "a" }], sizes).jobs.size;`,
		"a0 b0 c1 d1 e2 x0 y1 true true 2"},
	"jobs of a layer do not lie on each other": {`
		const { layout } = await import("/ui/chain/layout.js");
		const names = Array.from({ length: 100 }, (_, i) => "j" + String(i).padStart(2, "0"));
		const edges = names.flatMap((to, i) => [i >> 1, i >> 2, (i * 7) % (i || 1)].filter((from) => from < i).map((from) => ({ from: names[from], to })));
		const at = [...layout(names, edges, { along: 100, across: 40, between: 60, beside: 10 }).jobs.values()];
		return String(at.every((a, i) => at.every((b, j) => i === j || a.along !== b.along || Math.abs(a.across - b.across) > 49.99)));`,
		"true"},
	"what differs between texts, and between jobs": {`
		const { fields, lines } = await import("/ui/diff.js");
		const says = lines("a\nb\nc\nd\n", "a\nc\nx\nd").map(({ kind, text }) => ({ same: " ", old: "-", new: "+" })[kind] + text).join("");
		const differ = fields({ name: "a", version: 1, tags: null, executor_config: { command: "x", env: "" } }, { name: "a", version: 2, tags: {}, executor_config: { command: "y" }, needs: [{ job: "b" }] });
		return says + " " + differ.map(({ field }) => field).join(" ");`,
		" a-b c+x d executor_config.command needs"},
	"marks that turn the direction of text are seen, and stay in what is saved": {`
		const { h, show } = await import("/ui/dom.js");
		const { editor } = await import("/ui/edit/editor.js");
		const { yaml } = await import("/ui/yaml.js");
		const mark = String.fromCharCode(0x202e), text = "true # " + mark + "never";
		const node = h("p", { title: text }, text), edited = editor({ text, typed() {} });
		show(node, "a", [text]);
		return [node.textContent, node.getAttribute("title"), yaml(text).textContent.trim(), edited.node.querySelector("pre").textContent, edited.text() === text].join("|");`,
		`atrue # \u202enever|true # \u202enever|true # \u202enever|true # \u202enever|true`},
	"colours change no text": {`
		const { colour } = await import("/ui/yaml.js");
		const text = "# so\nname: a # b\nrun: {x: \"a, b\", y: 1}\ncommand: |\n  # text\n   more: x\n\nlist:\n- job: b\n-\nodd: \"open\n\t{]: '";
		const all = colour(text);
		const kinds = (line) => all[line].map(([kind]) => kind || ".").join(" ");
		return [all.map((line) => line.map(([, part]) => part).join("")).join("\n") === text, kinds(1), kinds(4), kinds(8)].join("; ");`,
		"true; key mark . string comment; block; mark key mark . string"},
	"an output looks as a terminal shows it": {`
		const { after, classes, plain, read } = await import("/ui/output/ansi.js");
		const esc = String.fromCharCode(27), bell = String.fromCharCode(7);
		const says = (line) => read(line, 0).map(({ text, style }) => "<" + (classes(style) || "plain") + ">" + text).join("");
		return [
			says(esc + "[1;31merror:" + esc + "[0m no space"),
			says(esc + "[38;5;208morange " + esc + "[38;2;90;200;250msky " + esc + "[41;37m FAIL "),
			plain("\r 50% ##\r100% ####\r"), plain("a longer text\rshort" + esc + "[K"), plain("ab\bc" + esc + "[2J" + esc + "[H"),
			plain(esc + "]0;title" + bell + esc + "]8;;http://x" + esc + "\\link" + esc + "]8;;" + esc + "\\ " + esc + "]never ends"),
			classes(after(esc + "[35mmore", 0)) + " " + classes(after("more" + esc + "[0m", 6)),
		].join("\n");`,
		`<c2 bold>error:<plain> no space
<c4>orange <c7>sky <ground g2> FAIL ` + `
100% ####
short
ac
link never ends
c6 `},
	"lines are put together, however they were written": {`
		const { joiner } = await import("/ui/output/read.js");
		const lines = [], join = joiner();
		for (const text of ["one\ntw", "o\n", "\nfour"]) join(lines, { text, stream: "stdout" });
		join(lines, { text: " and an error\n", stream: "stderr" });
		for (let i = 0; i <= 3000; i++) join(lines, { text: "\r" + i + " of 3000" });
		join(lines, { text: "\n" + "x".repeat(30000) });
		return lines.map(({ text, err, left }) => text.slice(0, 20) + (err ? "!" : "") + (left || "")).join(",") + " " + (lines[4].raw.length < 5000);`,
		"one,two,,four and an error!,3000 of 3000,xxxxxxxxxxxxxxxxxxxx10000 true"},
}

// TestModules_long has the browser import them, as the pages do.
func TestModules_long(t *testing.T) {
	longtest.Only(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f := web.Find(strings.TrimPrefix(r.URL.Path, "/ui/")); f != nil {
			f.Serve(w, r, false)
			return
		}
		if r.URL.Path == "/"+schema.File {
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write(schema.JSON())
			return
		}
		http.NotFound(w, r)
	}))
	t.Cleanup(server.Close)
	b := browsertest.Open(t, browsertest.Start(t), server.URL+"/ui/icon.svg", server.URL)
	b.Expect("favicon.ico") // which browsers ask for where no page names another
	for name, test := range modules {
		t.Run(name, func(t *testing.T) {
			if got := browsertest.JS[string](b, "(async () => {"+test.script+"})()"); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}
