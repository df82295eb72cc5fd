package web

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"
	"testing/fstest"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// get asks for a file; headers are pairs of a name and a value.
func get(t *testing.T, f *File, gzip bool, headers ...string) *http.Response {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, "/", http.NoBody)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	f.Serve(w, r, gzip)
	return w.Result()
}

func TestEachFileHasATypeAndComesWhole(t *testing.T) {
	for name, f := range embedded().files {
		if f.kind == "" {
			t.Errorf("%s: nothing says what type it has: expected its ending in kinds", name)
		}
		for _, takes := range []bool{false, true} {
			response := get(t, f, takes)
			var body io.Reader = response.Body
			if response.Header.Get("Content-Encoding") == "gzip" {
				var err error
				if body, err = gzip.NewReader(body); err != nil {
					t.Fatal(err)
				}
			}
			got, err := io.ReadAll(body)
			if err != nil || !bytes.Equal(got, f.plain) || response.Header.Get("Content-Type") != f.kind {
				t.Errorf("%s with gzip %t: %d bytes of %q, %v; want %d of %q",
					name, takes, len(got), response.Header.Get("Content-Type"), err, len(f.plain), f.kind)
			}
		}
	}
}

func TestCachedFilesAreNotModified(t *testing.T) {
	f := NewFile("a.js", bytes.Repeat([]byte("let a = 1\n"), 100))
	plain, packed := get(t, f, false), get(t, f, true)
	if packed.Header.Get("Content-Encoding") != "gzip" || plain.Header.Get("Content-Encoding") != "" {
		t.Fatalf("not packed for those alone who take it: %v, %v", packed.Header, plain.Header)
	}
	for name, want := range map[string]string{
		"Content-Security-Policy": policy,
		"Referrer-Policy":         "same-origin",
		"Cache-Control":           "no-cache",
		"Vary":                    "Accept-Encoding",
	} {
		if got := plain.Header.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	for takes, tag := range map[bool]string{false: plain.Header.Get("ETag"), true: packed.Header.Get("ETag")} {
		if again := get(t, f, takes, "If-None-Match", tag); again.StatusCode != http.StatusNotModified {
			t.Errorf("with gzip %t and ETag %s: %s", takes, tag, again.Status)
		}
		changed := get(t, NewFile("a.js", []byte("let b")), takes, "If-None-Match", tag)
		if changed.StatusCode != http.StatusOK {
			t.Errorf("with an outdated ETag: %s", changed.Status)
		}
	}
	part := get(t, f, false, "Range", "bytes=4-8")
	if text, _ := io.ReadAll(part.Body); part.StatusCode != http.StatusPartialContent || string(text) != "a = 1" {
		t.Errorf("a range: %s, %q", part.Status, text)
	}
}

func TestFind(t *testing.T) {
	page := Find("index.html")
	if page == nil || Find("") != page || Find("/") != page {
		t.Error("the first page is not at the root")
	}
	for _, none := range []string{"nothing", ".", "..", "../web.go", "static/index.html", "index.html/"} {
		if Find(none) != nil {
			t.Errorf("there is a file %q", none)
		}
	}
}

func TestVersionedAddressesAreCachedForAYear(t *testing.T) {
	page := get(t, Find(""), false)
	text, _ := io.ReadAll(page.Body)
	addresses := regexp.MustCompile(`(?:href|src)="([^"?]+)(\?v=\w+)?"`).FindAllStringSubmatch(string(text), -1)
	if got := page.Header.Get("Cache-Control"); got != cachePage || len(addresses) != 3 {
		t.Fatalf("the main page is cached as %q and refers to %q", got, addresses)
	}
	serve := func(name, query string) (cache, body string) {
		w := httptest.NewRecorder()
		Find(name).Serve(w, httptest.NewRequest(http.MethodGet, "/"+name+query, http.NoBody), false)
		return w.Header().Get("Cache-Control"), w.Body.String()
	}
	for _, address := range addresses {
		name := address[1]
		cache, current := serve(name, address[2])
		if cache != "public, max-age=31536000, immutable" {
			t.Errorf("%s is cached as %q", address[0], cache)
		}
		if cache, body := serve(name, "?v=other"); cache != "no-cache" || body != current {
			t.Errorf("%s of another version is cached as %q, or is not the current one", name, cache)
		}
		if cache, body := serve(name, ""); cache != "no-cache" || body != string(Find(name).plain) {
			t.Errorf("%s without a version is cached as %q, or is not the single file", name, cache)
		}
	}
	if cache, _ := serve("pages-"+embedded().version+".js", ""); cache != immutable {
		t.Errorf("the second script is cached as %q", cache)
	}
}

// Browsers cache a version for a year, so every change of the folder needs a new one.
func TestTheVersionFollowsTheFolder(t *testing.T) {
	versionWith := func(name, text string) string {
		folder := modulesOf("", "index.html", "", "ui.css", "")
		folder[name] = &fstest.MapFile{Data: []byte(text)}
		s, err := newSite(folder)
		if err != nil {
			t.Fatal(err)
		}
		return s.version
	}
	version := versionWith("a.js", "1")
	if again := versionWith("a.js", "1"); again != version {
		t.Errorf("the same folder has the versions %s and %s", version, again)
	}
	if versionWith("a.js", "2") == version || versionWith("b.js", "1") == version {
		t.Error("the version stays when a file is edited or renamed")
	}
}
