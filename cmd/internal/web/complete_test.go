//go:build linux

package web_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// suggested has texts with ‸ for the caret, and what is offered there.
var suggested = map[string]struct{ text, want string }{
	"keys that begin so come first":  {"name: a\ntime‸", "timezone timeout"},
	"then those that contain it":     {"name: a\ndead‸", "deadline start_deadline"},
	"no key twice, even one below":   {"name: a\ntime‸\ntimeout: 1h", "timezone"},
	"a key that is being changed":    {"name: a\nretr‸ies: 1", "retries"},
	"no other spelling":              {"name: a\nmeta‸", ""},
	"keys beside a command":          {"name: a\ncommand: ls\ncw‸", "cwd"},
	"keys below an executor":         {"name: a\nhttp:\n  expect‸", "expectCode expectBody"},
	"no read-only field":             {"name: a\nsuccess‸", "success_codes"},
	"keys below a key":               {"name: a\nretries:\n  backoff:\n    max: 1h\n    ‸", "initial factor jitter"},
	"back at the outer level":        {"name: a\nretries:\n  backoff:\n    max: 1h\n  ‸", "count on member"},
	"keys in braces":                 {"name: a\ndays: {only: [SUN], ‸}", "except instead"},
	"braces that are not closed yet": {"name: a\ndst: {g‸\nowner: b", "gap"},
	"braces over several lines":      {"name: a\ndst: {\n  gap: skip,\n  ‸\n}", "repeat"},
	"JSON":                           {`{"name": "a", "overlap": "q‸"}`, "queue"},
	"keys of an item":                {"name: a\nneeds:\n- job: b\n  ‸", "on"},
	"keys of a parameter":            {"name: a\nparams:\n  constructor: {ch‸}", "choices"},
	"options of the executor": {
		"name: a\nexecutor_config:\n  expect‸\nexecutor: http", "expectCode expectBody",
	},
	"not those of another":           {"name: a\nexecutor: docker\nexecutor_config:\n  expect‸", ""},
	"options beside a command":       {"name: a\ncommand: ls\nexecutor_config: {me‸}", "mem_limit timeout"},
	"options of a broker":            {"name: a\ntriggers:\n- kafka: {top‸}", "topic"},
	"fixed values, before a comment": {"name: a\noverlap: ‸  # why", "allow skip queue replace"},
	"booleans":                       {"name: a\ndisabled: ‸", "true false"},
	"items that are not there yet":   {"name: a\nnotify: {when: [failure, slow, ‸]}", "recovery missed late"},
	"jobs":                           {"name: a\nwait_for: [{job: shop-e‸}]", "shop-export"},
	"calendars":                      {"name: a\ndays:\n  except:\n  - ba‸", "bank-closed"},
	"resources":                      {"name: a\nuses: {s‸}", "shop-db slots"},
	"scopes that the user sees":      {"name: a\nscope: ‸", "shop"},
	"secrets that the user sees":     {"name: a\ntriggers: [{call: ‸}]", "secret://shop-github secret://smtp"},
	"a secret in any value": {
		"name: a\ncommand: ls\nexecutor_config:\n  env:\n    KEY: 'secret://sm‸'", "secret://smtp",
	},
	"values of tags":                     {"name: a\ntags: {role: ‸}", "db"},
	"zones":                              {"name: a\ntimezone: berl‸", "Europe/Berlin"},
	"the kind of the caret's document":   {"name: a\n---\nresource: r\n‸\n---\nname: b", "scope description capacity"},
	"jobs of a pause":                    {"pause: p\njobs: [shop-r‸]", "shop-resend"},
	"a list of definitions":              {"jobs:\n- name: a\n- calendar: c\n  da‸", "dates"},
	"nothing in a script":                {"name: a\ncommand: |\n  echo\n\n  time‸", ""},
	"but after it":                       {"name: a\ncommand: |\n  timeout: 1\ntime‸", "timezone timeout"},
	"nothing in a comment":               {"name: a\noverlap: skip # a‸", ""},
	"nothing in free text":               {"name: a\ndescription: time‸", ""},
	"nothing before the space of a pair": {"name: a\noverlap:‸", ""},
}

// press sends a key as a keyboard does. chromedp sends the line break of Enter even if the page has handled the key.
func press(b *browsertest.Tab, key string) {
	b.T.Helper()
	if key != kb.Enter {
		b.Keys(key)
		return
	}
	enter := input.DispatchKeyEventParams{Type: "keyDown", Key: "Enter", Text: "\r", WindowsVirtualKeyCode: 13}
	if _, err := chromedp.Call(b.Ctx, input.DispatchKeyEvent, enter); err != nil {
		b.T.Fatal(err)
	}
}

func askForSuggestions(b *browsertest.Tab) {
	b.Do(chromedp.KeyEvent(" ", chromedp.KeyModifiers(kb.ModifierCtrl)))
}

func TestTheEditorCompletes_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	o := newOffice(t)
	b := o.enter(t, o.issue("shop", "write"), "new")
	b.Expect("400") // the preview of a text that is not finished
	for name, c := range suggested {
		got := browsertest.JS[string](b, fmt.Sprintf(`(async (marked) => {
			const [{ placeAt }, { loadSchema }, { namesInCluster }, { suggest }] = await Promise.all(["place", "schema", "names", "suggest"].map((name) => import("/ui/edit/" + name + ".js")));
			const { me } = await import("/ui/state.js"); // these modules are not those of the page
			Object.assign(me, await (await fetch("../v1/session")).json());
			const [text, caret] = [marked.replace("‸", ""), marked.indexOf("‸")];
			for (let end = 0; end < text.length; end++) placeAt(text.slice(0, end), end); // no beginning of it fails
			const place = placeAt(text, caret);
			return place ? (await suggest(await loadSchema(), namesInCluster(new AbortController().signal), text, caret, place)).found.map((one) => one.name).join(" ") : "";
		})(%q)`, c.text))
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}

	const text = `document.querySelector("textarea").value`
	// complete types the beginning of a word, and accepts it once it is the chosen suggestion.
	complete := func(typed, word, key string) {
		t.Helper()
		b.Keys(typed)
		b.Wait(fmt.Sprintf(
			`document.querySelector(".suggestions:not([hidden]) [aria-selected=true]")?.ariaLabel === %q`,
			word,
		))
		press(b, key)
	}
	b.Fill("Definition", "name: load\ncommand: ls\n")
	complete("nee", "needs", kb.Enter)
	complete("j", "job", kb.Tab)
	b.Keys("shop")
	b.Says("Exports yesterday's orders")
	inspect(b, "editor-names")
	complete(kb.ArrowDown, "shop-export", kb.Enter)
	b.Keys(kb.Enter)
	complete("sched", "schedule", kb.Enter)
	complete("@d", "@daily", kb.Enter)
	b.Keys(kb.Enter)
	complete("retr", "retries", kb.Enter)
	b.Keys(kb.Backspace + kb.Enter)
	askForSuggestions(b)
	b.Press("on")
	b.Press("lost")
	const want = "name: load\ncommand: ls\nneeds:\n- job: shop-export\nschedule: \"@daily\"\nretries:\n  on: lost"
	if got := browsertest.JS[string](b, text); got != want {
		t.Errorf("the text is\n%s", got)
	}
	b.Says("Creates load")
	b.Says("retries.on ↗ retry after any unsuccessful attempt, only after failures, or only after lost ones. Values: any, failure, lost. Default: any.")
	b.Check(
		"the key links to its section",
		`document.querySelector(".key-reference a").href.endsWith("/ui/manual/reference#failures-and-notifications")`,
	)

	b.Keys(kb.Enter + "m")
	b.Says("retries.member ↗ run the next attempt on any member")
	inspect(b, "editor-keys")
	b.Keys(kb.Escape + kb.Tab)
	b.Check("Esc closes only the list", text+`.endsWith("\n  m  ") && document.querySelector(".suggestions").hidden`)

	b.Fill("Definition", "name: a\nnotify:\n  when:")
	b.Keys(" ")
	b.Wait(`!document.querySelector(".suggestions").hidden`)
	press(b, kb.Enter)
	b.Check("Enter accepts nothing that was not begun or chosen", text+`.endsWith("when: \n    ")`)

	b.Fill("Definition", "name: a\nneeds:\n- job: ")
	b.Keys("shop")
	b.Wait(`document.querySelector(".suggestions [aria-selected=true]")?.ariaLabel === "shop-deploy"`)
	browsertest.JS[bool](b, `Boolean(window.fetch = () => new Promise(() => {}))`)
	b.Keys("-new")
	press(b, kb.Enter)
	b.Check("nor one that is left from before, on a slow line", text+`.endsWith("job: shop-new\n")`)
}

// Each template is accepted as it is, once the job and the secret that it names exist.
func TestEveryTemplateIsValid_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	o := newOffice(t)
	o.ask("PUT", "v1/secrets/my-key", `{"value":"a key for the webhook 0123456789"}`)
	b := o.enter(t, rootToken, "new")
	names := browsertest.JS[[]string](
		b, `import("/ui/edit/templates.js").then(({ templates }) => Object.keys(templates))`,
	)
	for _, name := range names {
		browsertest.JS[bool](b, fmt.Sprintf(
			`(document.querySelector(".edit").remove(), location.hash = "#/new?job=payroll&template=%s", true)`,
			name,
		))
		b.Wait(`document.querySelector(".effect h2")`)
		said := browsertest.JS[string](b, `document.querySelector(".effect").innerText`)
		if !strings.Contains(said, "Creates ") {
			t.Errorf("%s: %s", name, said)
		}
	}
	b.Press("Jobs")
	b.Press("New job")
	for label, says := range map[string]string{
		"A container":     "docker:",
		"A job elsewhere": "executor: elsewhere",
		"By webhook":      "call:",
	} {
		b.Press(label)
		b.Wait(fmt.Sprintf(`document.querySelector("textarea")?.value.includes(%q)`, says))
	}
	b.Press("By webhook")
	b.Says("Creates my-job")
	inspect(b, "template-webhook")
	b.Press("Save")
	b.Says("my-job saved.")
}
