package httpapi

import (
	"fmt"
	"html/template"
	"net/http"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api/schema"
	"github.com/orrery-scheduler/orrery/cmd/internal/web"
	"github.com/orrery-scheduler/orrery/internal/check"
)

var pageRoutes = []operation{{
	method:     "GET",
	path:       "/",
	id:         "start",
	summary:    "redirect to the web interface or, if it is disabled, a page with links",
	standalone: true,
	media:      "text/html",
	handler:    plain(showStartPage),
}, {
	method:     "GET",
	path:       "/ui/",
	id:         "ui",
	summary:    "the web interface and its files",
	standalone: true,
	media:      "text/html",
	handler:    plain(serveUI),
}, {
	method:     "GET",
	path:       "/openapi.json",
	id:         "openapi",
	summary:    "this document",
	standalone: true,
	media:      "application/json",
	handler:    plain(serveOpenAPI),
}, {
	method:     "GET",
	path:       "/" + schema.File,
	id:         "definitionsSchema",
	summary:    "the JSON Schema of files of definitions, for editors",
	standalone: true,
	media:      "application/json",
	handler:    plain(serveSchema),
}}

// startPage is shown to browsers if the web interface is disabled.
var startPage = template.Must(template.New("start").Parse(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Orrery on {{.}}</title>
<h1>Orrery on {{.}}</h1>
<p>This member is running. It serves:</p>
<ul>
<li><a href="/v1/jobs?pretty">jobs</a>, and <a href="/v1/busy?pretty">running executions</a></li>
<li><a href="/v1/executions?_end=50&amp;pretty">the latest executions</a></li>
<li><a href="/v1/members?pretty">members</a>, and <a href="/v1/leader?pretty">the leader</a></li>
<li><a href="/health">health</a> and <a href="/metrics">metrics</a></li>
<li><a href="/openapi.json">the API</a>, as an OpenAPI document, and <a href="/definitions.schema.json">the JSON Schema of definitions</a></li>
</ul>
<p>If the browser asks for a name and a password, enter an API token as the password. In a terminal: <code>orrery job list</code>.</p>
</html>
`))

// showStartPage redirects to the web interface or, if it is disabled, shows a page with links.
func showStartPage(c *call) error {
	if c.api.pages.Load() {
		c.w.Header().Set("Location", "ui/") // relative, since a proxy may serve the API under a prefix
		c.w.WriteHeader(http.StatusSeeOther)
		return nil
	}
	name := "this machine"
	if c.api.Auth.isOpen() {
		name = c.api.self
		if c.api.opts.NoCluster != nil {
			return c.api.opts.NoCluster
		}
	}
	h := c.w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	return startPage.Execute(c.w, name)
}

// serveUI serves a file of the web interface.
func serveUI(c *call) error {
	name, below := strings.CutPrefix(c.r.URL.Path, "/ui/")
	if !below || !c.api.pages.Load() {
		return showStartPage(c)
	}
	if name == "manual" || strings.HasPrefix(name, "manual/") {
		return serveManual(c, name)
	}
	file := web.Find(name)
	if file == nil {
		return check.Errorf(check.NotFound, "the web interface has no file %q: start at ui/", name)
	}
	file.Serve(c.w, c.r, c.w.acceptsGzip)
	return nil
}

// serveManual serves a file of the manual. Like the other files, it needs no login.
func serveManual(c *call, path string) error {
	if c.api.opts.Manual == nil {
		return check.Errorf(check.NotFound, "this build has no manual")
	}
	name, below := strings.CutPrefix(path, "manual/")
	if !below {
		c.w.Header().Set("Location", "manual/")
		c.w.WriteHeader(http.StatusSeeOther)
		return nil
	}
	file := c.api.opts.Manual(name, c.r.URL.Query().Get("q"))
	if file == nil {
		return check.Errorf(check.NotFound, "the manual has no page %q: its contents are at ui/manual/", name)
	}
	file.Serve(c.w, c.r, c.w.acceptsGzip)
	return nil
}

func serveOpenAPI(c *call) error {
	text, err := c.api.document()
	if err != nil {
		return fmt.Errorf("describe the API: %w", err)
	}
	c.w.Header().Set("Content-Type", "application/json; charset=utf-8")
	return c.send(http.StatusOK, text)
}

func serveSchema(c *call) error {
	c.w.Header().Set("Content-Type", "application/json; charset=utf-8")
	return c.send(http.StatusOK, schema.JSON())
}
