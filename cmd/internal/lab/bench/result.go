//go:build linux

package bench

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// Result is the result of a measurement.
type Result struct {
	Measurement string    `json:"measurement"`
	About       string    `json:"about"`
	Cluster     string    `json:"cluster"`
	Call        Call      `json:"call,omitempty"` // "": the measurement makes none
	Began       time.Time `json:"began"`
	Took        Seconds   `json:"took_s"`
	Cores       int       `json:"cores"`
	LoadBefore  float64   `json:"load_before"` // the machine's one-minute load average
	LoadAfter   float64   `json:"load_after"`
	Rows        []Row     `json:"rows"`
	Notes       []string  `json:"notes,omitempty"`

	Former *Result  `json:"former,omitempty"` // an earlier result; its rows are shown below those with the same name
	Rounds []Result `json:"rounds,omitempty"` // those of which Rows has the medians

	tall bool // its table has a column for each row, because the figures are many
}

// Row has the figures for one condition, such as a rate.
type Row struct {
	At      string   `json:"at"`
	Figures []Figure `json:"figures"`
	Ratios  []Figure `json:"ratios,omitempty"` // Figures divided by those of the program that took turns with this one

	// Only for a load of calls, and windows only if it has several.
	Summary []Row `json:"summary,omitempty"` // the whole load, then its first, last and worst window
	Windows []Row `json:"windows,omitempty"` // of 10 s each
}

// value returns the value of a figure, or 0 if the row lacks it.
func (row Row) value(name string) float64 {
	for _, f := range row.Figures {
		if f.Name == name {
			return f.Value
		}
	}
	return 0
}

// times is the unit of a ratio.
const times = "×"

// dividedBy returns the ratio of each figure to that of base, except where that is 0 or missing.
func (row Row) dividedBy(base Row) (ratios []Figure) {
	for _, f := range row.Figures {
		if divisor := base.value(f.Name); divisor != 0 {
			ratios = append(ratios, Figure{f.Name, f.Value / divisor, times})
		}
	}
	return ratios
}

// addRatio adds the ratio of one figure to that of base, if both have it.
func (row *Row) addRatio(name, figure string, base Row) {
	if ratio := (Row{Figures: row.dividedBy(base)}).value(figure); ratio != 0 {
		row.Figures = append(row.Figures, Figure{name, ratio, times})
	}
}

// Figure is one number.
type Figure struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Unit  string  `json:"unit"`
}

// Seconds is a duration that JSON represents in seconds.
type Seconds time.Duration

// MarshalJSON returns a number of seconds.
func (s Seconds) MarshalJSON() ([]byte, error) {
	return json.Marshal(time.Duration(s).Seconds())
}

// UnmarshalJSON parses a number of seconds.
func (s *Seconds) UnmarshalJSON(text []byte) error {
	var seconds float64
	err := json.Unmarshal(text, &seconds)
	*s = Seconds(seconds * float64(time.Second))
	return err
}

func count(name string, n int) Figure             { return Figure{name, float64(n), ""} }
func perSecond(name string, value float64) Figure { return Figure{name, value, "1/s"} }
func millis(name string, d time.Duration) Figure {
	return Figure{name, float64(d) / float64(time.Millisecond), "ms"}
}
func mebibytes(name string, bytes float64) Figure { return Figure{name, bytes / (1 << 20), "MiB"} }

func (r *Result) add(at string, figures ...Figure) {
	r.Rows = append(r.Rows, Row{At: at, Figures: figures})
}

func (r *Result) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// WriteText writes the result as a table, followed by one for each row with a summary.
func (r Result) WriteText(w io.Writer) error {
	fmt.Fprintf(w, "%s: %s\n", r.Measurement, r.About)
	fmt.Fprintf(w, "%s; %d cores, load %.1f before, %.1f after; %s, took %.0f s\n",
		r.Cluster, r.Cores, r.LoadBefore, r.LoadAfter,
		r.Began.UTC().Format("2006-01-02 15:04:05Z"), time.Duration(r.Took).Seconds())
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	var former []Row
	if r.Former != nil {
		former = r.Former.Rows
	}
	cells := cellsOf(compared(r.Rows, former))
	if r.tall {
		cells = transposed(cells)
	}
	writeCells(tw, cells)
	for _, note := range r.Notes {
		fmt.Fprintln(tw, note)
	}
	if f := r.Former; f != nil {
		fmt.Fprintf(tw, "before: %s, %s\n", f.Began.UTC().Format("2006-01-02 15:04:05Z"), f.Cluster)
	}
	fmt.Fprintln(tw)
	for i, row := range r.Rows {
		if row.Summary == nil {
			continue
		}
		summary := compared(row.Summary, counterpart(r.Rows, i, former).Summary)
		cells := cellsOf(append(thinned(row.Windows), summary...))
		cells[0][0] = row.At
		writeCells(tw, cells)
		fmt.Fprintln(tw)
	}
	return tw.Flush()
}

func writeCells(tw *tabwriter.Writer, cells [][]string) {
	for _, line := range cells {
		fmt.Fprintf(tw, "%s\t\n", strings.Join(line, "\t"))
	}
}

// shownWindows is how many windows fit on a screen with their summary.
const shownWindows = 15

// thinned returns at most shownWindows windows, evenly spaced.
func thinned(windows []Row) (shown []Row) {
	step := (len(windows) + shownWindows - 1) / shownWindows
	for i := 0; i < len(windows); i += step {
		shown = append(shown, windows[i])
	}
	return shown
}

// cellsOf returns a line of headings, and a line for each row.
func cellsOf(rows []Row) [][]string {
	var names []string
	cells := [][]string{{""}}
	for _, row := range rows {
		for _, f := range row.Figures {
			if !slices.Contains(names, f.Name) {
				names = append(names, f.Name)
				cells[0] = append(cells[0], strings.TrimSpace(f.Name+" "+f.Unit))
			}
		}
	}
	for _, row := range rows {
		line := append([]string{row.At}, slices.Repeat([]string{"-"}, len(names))...)
		for _, f := range row.Figures {
			line[1+slices.Index(names, f.Name)] = f.text()
		}
		cells = append(cells, line)
	}
	return cells
}

func transposed(cells [][]string) [][]string {
	columns := make([][]string, len(cells[0]))
	for _, line := range cells {
		for i, cell := range line {
			columns[i] = append(columns[i], cell)
		}
	}
	return columns
}

// compared returns the rows, each followed by its counterpart among the former rows and by its ratios.
func compared(rows, former []Row) (all []Row) {
	for i, row := range rows {
		all = append(all, row)
		if before := counterpart(rows, i, former); before.At != "" {
			all = append(all, Row{At: "before", Figures: before.Figures})
		}
		if row.Ratios != nil {
			all = append(all, Row{At: "ratio", Figures: row.Ratios})
		}
	}
	for i, before := range former {
		if counterpart(former, i, rows).At == "" {
			all = append(all, Row{At: before.At + ", before", Figures: before.Figures})
		}
	}
	return all
}

// counterpart returns the row of others that is named like rows[i], or the zero Row. Rows that share a name are paired
// in order.
func counterpart(rows []Row, i int, others []Row) Row {
	namesakes := func(among []Row) []Row {
		return slices.DeleteFunc(slices.Clone(among), func(row Row) bool { return row.At != rows[i].At })
	}
	candidates, earlier := namesakes(others), len(namesakes(rows[:i]))
	if earlier >= len(candidates) {
		return Row{}
	}
	return candidates[earlier]
}

func (f Figure) text() string {
	if f.Unit == times {
		return strconv.FormatFloat(f.Value, 'f', 2, 64)
	}
	return short(f.Value)
}

// short formats a number with about three significant digits, and all digits before the point.
func short(v float64) string {
	switch {
	case v == float64(int64(v)):
		return strconv.FormatInt(int64(v), 10)
	case v < 1:
		return strconv.FormatFloat(v, 'f', 3, 64)
	case v < 100:
		return strconv.FormatFloat(v, 'f', 1, 64)
	}
	return strconv.FormatFloat(v, 'f', 0, 64)
}
