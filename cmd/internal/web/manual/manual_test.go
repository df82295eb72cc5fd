package manual_test

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/orrery-scheduler/orrery/cmd/internal/api/schema"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/web"
	"github.com/orrery-scheduler/orrery/cmd/internal/web/manual"
	"github.com/orrery-scheduler/orrery/docs"
)

func open(t *testing.T, files fs.FS) *manual.Book {
	t.Helper()
	book, err := manual.Open(files, "1.2.3")
	if err != nil {
		t.Fatal(err)
	}
	return book
}

// served returns the content of a file, or "" for nil.
func served(f *web.File) string {
	w := httptest.NewRecorder()
	if f != nil {
		f.Serve(w, httptest.NewRequest(http.MethodGet, "/", http.NoBody), false)
	}
	return w.Body.String()
}

// resolves reports whether an address that is relative to the manual leads somewhere.
func resolves(site web.Manual, address string) bool {
	address, _ = url.PathUnescape(address)
	name, anchor, _ := strings.Cut(strings.TrimPrefix(address, "./"), "#")
	if above, ok := strings.CutPrefix(name, "../"); ok {
		return above == "../"+schema.File || web.Find(above) != nil
	}
	file := site(name, "")
	return file != nil && (anchor == "" || strings.Contains(served(file), ` id="`+anchor+`"`))
}

func TestEveryLinkResolvesOrIsMarked_golden(t *testing.T) {
	site := manual.Site(docs.Files, "1.2.3")
	tag := regexp.MustCompile(`<[^>]* (?:href|src)="([^"]*)"[^>]*>`)
	links := 0
	for _, name := range manual.Pages(docs.Files) {
		for _, match := range tag.FindAllStringSubmatch(served(site(name, "")), -1) {
			links++
			address := match[1]
			if strings.HasPrefix(address, "#") {
				address = name + address
			}
			if !strings.Contains(match[0], `class="outside"`) && !resolves(site, address) {
				t.Errorf("%s: %s leads nowhere", name, match[0])
			}
		}
	}
	if links < 1000 {
		t.Errorf("only %d links were read: this test no longer sees them", links)
	}
}

func TestTheLinksOfTheWebInterfaceResolve_golden(t *testing.T) {
	text := string(schema.JSON())
	for _, pattern := range []string{"*.js", "*/*.js"} {
		names, _ := fs.Glob(os.DirFS("../static"), pattern)
		for _, name := range names {
			text += served(web.Find(name))
		}
	}
	site := manual.Site(docs.Files, "1.2.3")
	text += served(site("manual.js", ""))
	for _, pattern := range []string{`"manual/([^"]*)"`, `"x-reference": ?"[^"]*/([^"]*)"`} {
		matches := regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1)
		if len(matches) < 10 {
			t.Errorf("only %d links match %s: this test no longer sees them", len(matches), pattern)
		}
		for _, match := range matches {
			if !resolves(site, match[1]) {
				t.Errorf("%s leads nowhere", match[0])
			}
		}
	}
}

func TestQuestionsFindTheirAnswers_golden(t *testing.T) {
	text, err := os.ReadFile("testdata/questions.txt")
	if err != nil {
		t.Fatal(err)
	}
	book := open(t, docs.Files)
	entries := strings.Split(strings.TrimSpace(string(text)), "\n\n")[1:] // after the comment
	var first, found int
	for _, entry := range entries {
		lines := strings.Split(entry, "\n\t")
		hits := book.Search(lines[0], 5)
		rank := slices.IndexFunc(hits, func(hit manual.Hit) bool { return isWithin(book, hit, lines[1:]) })
		if rank >= 0 {
			found++
		}
		if rank == 0 {
			first++
		} else {
			t.Logf("%q is hit %d of %q", lines, rank+1, addresses(hits))
		}
	}
	t.Logf("of %d answers, %d are the first hit, and %d among the first five", len(entries), first, found)
	if found*4 < len(entries)*3 {
		t.Error("want three quarters among the first five")
	}
}

func TestASymptomFindsItsCureFirst(t *testing.T) {
	book := open(t, docs.Files)
	for symptom, want := range map[string]string{
		"exit code 127":      "troubleshooting#command-not-found",
		"exit status 126":    "troubleshooting#command-not-found",
		"daylight saving":    "jobs#time-zones",
		"clock change":       "jobs#time-zones",
		"forgot password":    "troubleshooting#i-forgot-my-password",
		"no leader":          "troubleshooting#nothing-runs",
		"disk full":          "troubleshooting#a-disk-is-full",
		"connection refused": "troubleshooting#connection-refused",
		"ran twice":          "troubleshooting#a-job-ran-twice",
	} {
		if hits := addresses(book.Search(symptom, 3)); len(hits) == 0 || !strings.HasPrefix(hits[0], want) {
			t.Errorf("%q finds %q, want %s", symptom, hits, want)
		}
	}
}

// isWithin reports whether a hit is one of some sections, or a part of one.
func isWithin(book *manual.Book, hit manual.Hit, sections []string) bool {
	part, _ := book.Text(hit.Address)
	return slices.ContainsFunc(sections, func(address string) bool {
		whole, _ := book.Text(address)
		return strings.Contains(whole, part)
	})
}

func addresses(hits []manual.Hit) (all []string) {
	for _, hit := range hits {
		all = append(all, hit.Address)
	}
	return all
}

var sample = fstest.MapFS{
	"README.md": {Data: []byte("# Manual\n\n## Start\n\n* [Tasks](tasks.md): for beginners\n")},
	"cli.md":    {Data: []byte("# Commands\n\n## Retries\n\nRetries.\n")},
	"tasks.md": {Data: []byte("# Tasks\n\n[log](../CHANGELOG.md#new) [flags](cli.md#retries) <script>x</script>\n\n" +
		"## Retries\n\n<!-- generated -->\nThree.\n\n### Example\n\nA scope.\n\n" +
		"## It hangs, or `finish_by` passes\n\n### Example\n\n| a member |\n|--:|\n| calendar |\n")},
}

func TestSearch(t *testing.T) {
	book := open(t, sample)
	for rule, c := range map[string]struct{ query, want string }{
		"tasks before reference": {"How do I retry?", "tasks#retries cli#retries"},
		"a synonym":              {"teams", "tasks#example"},
		"one in a table":         {"node", "tasks#example-1"},
		"one in a heading":       {"stuck", "tasks#it-hangs-or-finish_by-passes"},
		"a part of a key":        {"finished", "tasks#it-hangs-or-finish_by-passes"},
		"the contents describe":  {"beginner", "tasks"},
		"an unfinished word":     {"calen", "tasks#example-1"},
		"a typo":                 {"calandar", "tasks#example-1"},
		"no comments":            {"generated", ""},
		"only stop words":        {"how do I", ""},
		"other scripts":          {"日本 \xff é", ""},
		"a query has a bound":    {strings.Repeat("x", 200) + " scope", ""},
	} {
		hits := addresses(book.Search(c.query, 5))
		if got := strings.Join(hits, " "); got != c.want {
			t.Errorf("%s: found %q, want %q", rule, got, c.want)
		}
	}
}

func TestASectionComesWithThoseBelowIt(t *testing.T) {
	book := open(t, sample)
	if got, _ := book.Text("tasks.md#retries"); got != "## Retries\n\nThree.\n\n### Example\n\nA scope." {
		t.Errorf("got %q", got)
	}
	if _, found := book.Text("tasks#nothing"); found {
		t.Error("found a section that does not exist")
	}
}

func TestRendering(t *testing.T) {
	site := manual.Site(sample, "1.2.3")
	html := served(site("tasks", "")) + served(site("", `"><script>scope`))
	for text, want := range map[string]bool{
		`href="cli#retries"`: true,
		`/blob/v1.2.3/CHANGELOG.md#new" title="CHANGELOG.md in the source code, on GitHub" class="outside"`: true,
		`aria-current="page">Tasks`: true,
		`Tasks › Example`:           true,
		`Orrery 1.2.3`:              true,
		`<script>`:                  false,
		`style=`:                    false,
	} {
		if strings.Contains(html, text) != want {
			t.Errorf("has %s: want %t in\n%s", text, want, html)
		}
	}
	for _, address := range []string{"nothing", "tasks#nothing", "tasks/", "layout.html", "pictures"} {
		if resolves(site, address) {
			t.Errorf("%s is served", address)
		}
	}
}
