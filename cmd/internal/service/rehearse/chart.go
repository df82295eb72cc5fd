package rehearse

import (
	"fmt"
	"html"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// The size of a chart, as documented in the API.
const (
	chartWidth  = 960
	chartHeight = 120
)

// Chart draws the load of the group, for SVG and for the web interface. If there are more minutes than
// pixels, each step shows its busiest minute.
func (g *GroupReport) Chart() api.RehearsedChart {
	peak := int32(max(g.Slots, 1))
	for _, m := range g.Minutes {
		peak = max(peak, m.Busy+m.Waiting)
	}
	y := func(n int32) float64 { return chartHeight - float64(n)*chartHeight/float64(peak) }
	steps := min(len(g.Minutes), chartWidth)
	area := func(value func(Minute) int32) string {
		var b strings.Builder
		fmt.Fprintf(&b, "M0 %d", chartHeight)
		last := int32(0)
		for i := range steps {
			highest := int32(0)
			for _, m := range g.Minutes[i*len(g.Minutes)/steps : (i+1)*len(g.Minutes)/steps] {
				highest = max(highest, value(m))
			}
			if highest != last {
				fmt.Fprintf(&b, "H%.4gV%.4g", float64(i)*chartWidth/float64(steps), y(highest))
				last = highest
			}
		}
		fmt.Fprintf(&b, "H%dV%dZ", chartWidth, chartHeight)
		return b.String()
	}
	chart := api.RehearsedChart{Busy: area(func(m Minute) int32 { return m.Busy })}
	if slices.ContainsFunc(g.Minutes, func(m Minute) bool { return m.Waiting > 0 }) {
		chart.Waiting = area(func(m Minute) int32 { return m.Busy + m.Waiting })
	}
	if g.Slots > 0 {
		chart.Limit = fmt.Sprintf("M0 %.4gH%d", y(int32(g.Slots)), chartWidth)
	}
	return chart
}

// The dimensions of a picture in pixels.
const (
	wide, tall = chartWidth, chartHeight
	left, top  = 16, 40
	lineHeight = 20
	chartGap   = 56 // space between charts for titles and hours
	maxCharts  = 12 // one per group
)

// SVG draws the load of the members: used and available slots, and waiting runs in red.
func (a *Answer) SVG() string {
	groups := a.Groups[:min(len(a.Groups), maxCharts)]
	sentences := a.sentences()
	curves := top + len(sentences)*lineHeight
	height := curves + len(groups)*(tall+chartGap)
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="system-ui, sans-serif" font-size="13">`, wide+2*left, height)
	fmt.Fprintf(&b, "\n<title>%s</title>\n<rect width=\"100%%\" height=\"100%%\" fill=\"#fff\"/>\n",
		html.EscapeString(a.Sentence))
	for i, sentence := range sentences {
		if i < len(sentences)-1 {
			sentence += " " // for those who copy the text
		}
		fmt.Fprintf(&b, `<text x="%d" y="%d" font-size="15">%s</text>`,
			left, 24+i*lineHeight, html.EscapeString(sentence))
	}
	for i, g := range groups {
		fmt.Fprintf(&b, "\n<g transform=\"translate(%d %d)\">", left, curves+i*(tall+chartGap)-12)
		a.draw(&b, g)
		b.WriteString("</g>")
	}
	b.WriteString("\n</svg>\n")
	return b.String()
}

func (a *Answer) draw(b *strings.Builder, g GroupReport) {
	slots := "no limit"
	if g.Slots > 0 {
		slots = fmt.Sprintf("%d %s", g.Slots, plural(g.Slots, "slot", "slots"))
	}
	fmt.Fprintf(b, `<text y="-6"><tspan font-weight="600">%s, %s</tspan>: in use <tspan fill="#5b8def">■</tspan>, waiting <tspan fill="#d9453d">■</tspan></text>`, html.EscapeString(g.Name), slots)
	chart := g.Chart()
	fmt.Fprintf(b, `<path fill="#d9453d" shape-rendering="crispEdges" d="%s"/><path fill="#5b8def" shape-rendering="crispEdges" d="%s"/><path stroke="#333" stroke-dasharray="4 3" d="%s"/>`, chart.Waiting, chart.Busy, chart.Limit)
	const labels = 8
	for i := range labels {
		at := a.From.Add(time.Duration(i) * a.To.Sub(a.From) / labels)
		fmt.Fprintf(b, `<text x="%d" y="%d" fill="#555">%s</text>`, i*wide/labels, tall+16, a.Clock(at))
	}
}

// HTML returns a complete page with the picture and the jobs that have problems.
func (a *Answer) HTML() string {
	var b strings.Builder
	b.WriteString(`<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>Rehearsal</title>
<style>body{font:15px/1.5 system-ui,sans-serif;max-width:62rem;margin:2rem auto;padding:0 1rem}svg{width:100%}table{border-collapse:collapse}td,th{padding:.2rem .8rem .2rem 0;text-align:left;border-bottom:1px solid #ddd}</style>
`)
	fmt.Fprintf(&b, "<h1>%s to %s</h1>\n%s", a.From.Format("Mon 2006-01-02 15:04"), a.Clock(a.To), a.SVG())
	b.WriteString("<table><tr><th>Job<th>Runs<th>Late<th>Missed<th>Skipped<th>Lost<th>Waiting<th>Overdue<th>Longest delay<th>No start for</tr>\n")
	for _, j := range a.Jobs {
		if j.Trouble() > 0 {
			fmt.Fprintf(&b, "<tr><td>%s<td>%d<td>%d<td>%d<td>%d<td>%d<td>%d<td>%d<td>%s<td>%s</tr>\n",
				html.EscapeString(j.Name), j.Runs, j.Late, j.Missed, j.Skipped, j.Lost,
				j.Waiting, j.Overdue, formatDuration(j.Delay), formatDuration(j.Gap))
		}
	}
	b.WriteString("</table></html>\n")
	return b.String()
}
