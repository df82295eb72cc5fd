// Package web serves the static files of the web interface, which get all data from the API.
//
// The binary embeds the folder static, which has plain modules and style sheets, and no build step. A member
// joins them into three files when it is first asked for one. Their addresses contain a version, a hash of
// the folder, so that browsers can cache them.
package web

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
)

//go:embed static
var static embed.FS

// policy only allows the pages' own scripts and requests to their own origin.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
	"base-uri 'none'; form-action 'self'; frame-ancestors 'none'; require-trusted-types-for 'script'; " +
	"trusted-types 'none'"

// kinds maps file extensions to media types. Browsers only run scripts with the right type, and the types
// known to the system vary.
var kinds = map[string]string{
	".css":         "text/css; charset=utf-8",
	".html":        "text/html; charset=utf-8",
	".ico":         "image/x-icon",
	".js":          "text/javascript; charset=utf-8",
	".json":        "application/json",
	".png":         "image/png",
	".svg":         "image/svg+xml",
	".txt":         "text/plain; charset=utf-8",
	".webmanifest": "application/manifest+json",
	".woff2":       "font/woff2",
}

// File is a file of the web interface.
type File struct {
	kind   string
	plain  []byte
	packed []byte // compressed by gzip; nil: not worthwhile
	tag    string // ETag
	cache  string // Cache-Control
	joined *File  // served instead if the address has a version; nil: none
}

// The values of Cache-Control.
const (
	revalidate = "no-cache"
	immutable  = "public, max-age=31536000, immutable"

	// The main page is not revalidated before it is shown, which would double the time of a visit. Its script
	// does that afterwards, and reloads it after an upgrade.
	cachePage = "private, max-age=2592000"
)

// site is the web interface as it is served.
type site struct {
	version string
	files   map[string]*File // by their paths below static
}

var embedded = sync.OnceValue(func() *site {
	var s *site
	folder, err := fs.Sub(static, "static")
	if err == nil {
		s, err = newSite(folder)
	}
	if err != nil {
		panic("web: the files of the web interface are damaged: " + err.Error())
	}
	return s
})

// newSite reads a folder and joins its scripts and styles. The single files stay available: in a rolling
// upgrade, the main page of another release asks for them.
func newSite(folder fs.FS) (*site, error) {
	s := &site{files: map[string]*File{}}
	hash := sha256.New()
	err := fs.WalkDir(folder, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		plain, err := fs.ReadFile(folder, name)
		s.files[name] = NewFile(name, plain)
		fmt.Fprintln(hash, name, s.files[name].tag)
		return err
	})
	if err != nil {
		return nil, err
	}
	s.version = fmt.Sprintf("%.6x", hash.Sum(nil))
	restName := "pages-" + s.version + ".js" // it only fits the first script of the same version
	first, rest, err := link(folder, "./"+restName)
	if err != nil {
		return nil, err
	}
	styles := slices.Clone(s.files["ui.css"].plain)
	sheets, _ := fs.Glob(folder, "pages/*.css")
	for _, name := range sheets {
		styles = append(styles, s.files[name].plain...)
	}
	page := strings.ReplaceAll(string(s.files["index.html"].plain), "{version}", s.version)
	s.files["index.html"] = NewFile("index.html", []byte(page)).cached(cachePage)
	s.files[restName] = NewFile(restName, []byte(rest)).cached(immutable)
	s.files["main.js"].joined = NewFile("main.js", []byte(first))
	s.files["ui.css"].joined = NewFile("ui.css", styles)
	return s, nil
}

func (f *File) cached(how string) *File {
	f.cache = how
	return f
}

// Manual returns the file at a path below manual/, or nil. query is what the reader searches for, or "".
type Manual func(name, query string) *File

// NewFile returns a file that browsers revalidate. The extension of its name decides its media type.
func NewFile(name string, plain []byte) *File {
	f := &File{
		kind:  kinds[path.Ext(name)],
		plain: plain,
		cache: revalidate,
		tag:   fmt.Sprintf("%.8x", sha256.Sum256(plain)),
	}
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	_, _ = w.Write(plain)
	_ = w.Close()
	if packed.Len() < len(plain)*9/10 {
		f.packed = packed.Bytes()
	}
	return f
}

// Find returns the file at a path below the root of the web interface, or nil. "" and "/" are the main
// page.
func Find(name string) *File {
	name = strings.TrimPrefix(name, "/")
	if name == "" {
		name = "index.html"
	}
	return embedded().files[name]
}

// Serve responds with the file, compressed if gzip is set. If the query parameter v is the current
// version, clients may keep the response for a year. With another version they get the current content, and
// must revalidate it: a cached main page keeps working after an upgrade.
func (f *File) Serve(w http.ResponseWriter, r *http.Request, gzip bool) {
	version, cache := r.URL.Query().Get("v"), f.cache
	if version == embedded().version && cache == revalidate {
		cache = immutable
	}
	if version != "" && f.joined != nil {
		f = f.joined
	}
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", cache)
	h.Set("Content-Type", f.kind)
	h.Add("Vary", "Accept-Encoding")
	content, tag := f.plain, f.tag
	if f.packed != nil && gzip {
		content, tag = f.packed, f.tag+"-gzip"
		h.Set("Content-Encoding", "gzip")
	}
	h.Set("ETag", `"`+tag+`"`)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}
