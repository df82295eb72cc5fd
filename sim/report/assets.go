package report

import (
	"embed"
	"html/template"
	"strings"
)

//go:embed page
var files embed.FS

var (
	skeleton = template.Must(template.New("report").Parse(asset("report.html")))
	style    = asset("report.css")

	// script is a single text, because a page opened as a file may not load modules. At load time,
	// each part uses only what precedes it; functions may also use what follows.
	script = "(() => {\n" + strings.Join([]string{
		asset("data.js"), asset("view.js"), asset("paint.js"),
		asset("density.js"), asset("lanes.js"), asset("arrows.js"),
		asset("jobs.js"), asset("minimap.js"), asset("find.js"),
		asset("panel.js"), asset("input.js"), asset("report.js"),
	}, "\n") + "})();"
)

// asset returns an embedded file of the page.
func asset(name string) string {
	text, err := files.ReadFile("page/" + name)
	if err != nil {
		panic("report: " + err.Error())
	}
	return string(text)
}
