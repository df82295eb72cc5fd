package manual

import (
	"bytes"
	"cmp"
	"embed"
	"encoding/json"
	"html/template"
	"io/fs"
	"strings"
	"sync"

	"github.com/orrery-scheduler/orrery/cmd/internal/web"
)

//go:embed layout.html manual.css manual.js
var assets embed.FS

// hitsShown fill two screens. Beyond them, other words help more.
const hitsShown = 15

// Site returns the manual in a folder as a part of the web interface. It reads the folder when it is first asked, and
// panics if [Open] fails.
func Site(files fs.FS, version string) web.Manual {
	open := sync.OnceValue(func() *site { return newSite(files, version) })
	return func(name, query string) *web.File { return open().find(name, query) }
}

type site struct {
	book    *Book
	version string
	layout  *template.Template
	files   map[string]func() *web.File // each is made once, when it is needed
}

// view is what the layout shows: a page, or else the hits of a query.
type view struct {
	Version string
	Groups  []group
	Page    *page
	Query   string
	Hits    []Hit
}

func newSite(files fs.FS, version string) *site {
	s := &site{
		book:    must(Open(files, version)),
		version: version,
		layout:  must(template.ParseFS(assets, "layout.html")),
		files:   map[string]func() *web.File{},
	}
	for name, p := range s.book.pages {
		s.files[name] = sync.OnceValue(func() *web.File { return s.render(view{Page: p}) })
	}
	s.addFiles(assets, "manual.*")
	s.addFiles(files, "pictures/*")
	return s
}

func (s *site) addFiles(folder fs.FS, pattern string) {
	for _, name := range must(fs.Glob(folder, pattern)) {
		s.files[name] = sync.OnceValue(func() *web.File { return web.NewFile(name, must(fs.ReadFile(folder, name))) })
	}
}

func (s *site) find(name, query string) *web.File {
	query = shortened(strings.TrimSpace(query))
	file := s.files[cmp.Or(strings.TrimSuffix(name, ".md"), Contents)]
	switch {
	case name == "search.json":
		return web.NewFile(name, must(json.Marshal(s.book.Search(query, hitsShown))))
	case name == "" && query != "":
		return s.render(view{Query: query, Hits: s.book.Search(query, hitsShown)})
	case file != nil:
		return file()
	}
	return nil
}

func (s *site) render(v view) *web.File {
	v.Version = s.version
	v.Groups = s.book.groups
	var html bytes.Buffer
	err := s.layout.Execute(&html, v)
	return web.NewFile("page.html", must(html.Bytes(), err))
}

// must is for errors that only damaged files in the program can cause.
func must[T any](value T, err error) T {
	if err != nil {
		panic("manual: " + err.Error())
	}
	return value
}
