// Package report renders a run as one self-contained page of HTML. Its first part is text
// that needs no script: the verdicts and their evidence. Below, a script draws a space-time
// diagram from the trace: a lane for each member, the messages between them, leaderships,
// faults, and the due times and attempts of each job.
//
// The package checks nothing and runs nothing. Equal runs give identical pages.
package report

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Run is the content of a page.
type Run struct {
	Scenario *scenario.Scenario
	Result   *sim.Result
	Trace    *Recorder // has received every record
	Title    string    // the scenario's name as users type it
	Word     string    // the result, as `sim run` prints it
	Good     bool      // the result is the expected one
	Again    string    // the command that reproduces the run

	Begin    time.Duration // where the diagram begins
	Recorded bool          // a recording of real members: there is no seed, and times are times of day
}

// Page renders a run. The page for ten minutes of 5 members has 1.5 MB, for 205 members 3
// MB. The worst case, with a million records that do not compress and 24 MB of messages, is
// below 80 MB.
func Page(run Run) ([]byte, error) {
	p := newPicture(run)
	left := run.Trace.leftOut()
	data, more, err := pack(p, run)
	if err != nil {
		return nil, fmt.Errorf("pack the run %s: %w", run.Title, err)
	}
	var page bytes.Buffer
	err = skeleton.Execute(&page, head{
		Run:      run,
		Start:    run.Result.History.Start.Add(run.Begin).UTC().Format(time.DateTime),
		Lasted:   (run.Result.Virtual - run.Begin).Truncate(time.Millisecond),
		Source:   string(scenario.Print(run.Scenario)),
		Verdicts: verdictsOf(run.Result.Verdicts),
		Summary:  promise.Summarize(run.Result.Verdicts),
		Probes:   probesOf(run.Result),
		LeftOut:  append(left, more...),
		Style:    template.CSS(style),
		Script:   template.JS(script),
		Data:     template.HTML(data),
	})
	if err != nil {
		return nil, fmt.Errorf("write the page of %s: %w", run.Title, err)
	}
	return page.Bytes(), nil
}

// head has the fields of report.html, which need no script.
type head struct {
	Run
	Start    string
	Lasted   time.Duration
	Source   string
	Verdicts []verdict
	Summary  promise.Summary
	Probes   []probe
	LeftOut  []string
	Style    template.CSS
	Script   template.JS
	Data     template.HTML // base64, which needs no escaping in HTML
}

// verdict is a promise with its result.
type verdict struct {
	promise.Verdict
	Title    string
	Sentence string
	Lines    []line
}

// line is one piece of evidence.
type line struct {
	Micros int64
	Clock  string
	Text   string
}

// probe is a probe with the number of times it was reached.
type probe struct {
	Name string
	N    uint64
}

// verdictsOf adds what the page shows of each verdict.
func verdictsOf(all []promise.Verdict) (verdicts []verdict) {
	for _, v := range all {
		x := verdict{Verdict: v, Title: promise.Title(v.Promise)}
		if p, known := promise.Find(v.Promise); known {
			x.Sentence = p.Sentence
		}
		for _, e := range v.Evidence {
			x.Lines = append(x.Lines, line{micros(e.At), sim.Clock(e.At), e.Text})
		}
		verdicts = append(verdicts, x)
	}
	return verdicts
}

func probesOf(r *sim.Result) []probe {
	var all []probe
	for _, name := range slices.Sorted(maps.Keys(r.Probes)) {
		all = append(all, probe{name, r.Probes[name]})
	}
	return all
}

// pack encodes the run for data.js: the picture as JSON and the columns of the records,
// each preceded by its length, compressed with gzip and encoded in base64.
func pack(p *picture, run Run) (data string, left []string, err error) {
	plain, left, err := payload(p, run)
	if err != nil {
		return "", nil, err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := w.Write(plain); err != nil {
		return "", nil, err
	}
	if err := w.Close(); err != nil {
		return "", nil, err
	}
	return base64.StdEncoding.EncodeToString(packed.Bytes()), left, nil
}

func payload(p *picture, run Run) (plain []byte, left []string, err error) {
	h, records := run.Result.History, run.Trace.records
	lanes, laneOf := lanesOf(h, records)
	p.Lanes = lanes
	p.Records = len(records)
	p.addLeaders(h, laneOf)
	p.addAbsences(h, laneOf, run.Trace.starts)
	p.addFaults(h, laneOf)
	p.addEvidence(run.Result.Verdicts)
	left = p.addJobs(h, laneOf)
	p.addMarks(records)
	p.addProcessRows(records, laneOf)

	texts, omitted := messages(records, maxText)
	if omitted > 0 {
		left = append(left, fmt.Sprintf("the content of %d messages", omitted))
	}
	c := &columns{lanes: laneOf, strings: stringTable{numbers: map[string]uint64{}}}
	for i, r := range records {
		c.add(r, texts[i])
	}
	drawn, err := json.Marshal(p)
	if err != nil {
		return nil, nil, err
	}
	for _, part := range append([][]byte{drawn}, c.all()...) {
		plain = binary.LittleEndian.AppendUint32(plain, uint32(len(part)))
		plain = append(plain, part...)
	}
	return plain, left, nil
}

// picture has everything in the diagram except the records. Times are in microseconds of virtual time; -1 is never.
// Members and clients are indexes of lanes.
type picture struct {
	Scenario string       `json:"scenario"`
	Seed     string       `json:"seed"`
	Start    int64        `json:"start"` // the world's wall clock at 0, in milliseconds
	Begin    int64        `json:"begin"` // of the diagram; 0 except for a recording
	End      int64        `json:"end"`
	Healed   int64        `json:"healed"` // 0: never
	Window   int64        `json:"window"` // time after which a due time is missed
	Records  int          `json:"records"`
	Lanes    []lane       `json:"lanes"`
	Leaders  []leadership `json:"leaders"`
	Down     []absence    `json:"down"`
	Faults   []fault      `json:"faults"`
	Marks    []mark       `json:"marks"`
	Evidence []evidence   `json:"evidence"`
	Jobs     []jobRow     `json:"jobs"`
	Dues     []due        `json:"dues"`
	Bars     []bar        `json:"bars"`
	Reasons  []string     `json:"reasons"` // of skips and ends, by number
}

// newPicture returns a picture with empty lists, which JSON distinguishes from null.
func newPicture(run Run) *picture {
	h := run.Result.History
	return &picture{
		Scenario: run.Title, Seed: strconv.FormatUint(run.Result.Seed, 10),
		Start: h.Start.UnixMilli(), Begin: micros(run.Begin), End: micros(run.Result.Virtual), Healed: micros(h.Healed),
		Window:  micros(h.Config.WithDefaults().MisfireAfter),
		Leaders: []leadership{}, Down: []absence{}, Faults: []fault{}, Marks: []mark{}, Evidence: []evidence{},
		Jobs: []jobRow{}, Dues: []due{}, Bars: []bar{}, Reasons: []string{},
	}
}

// lane is a row of the space-time diagram. The first is for the world.
type lane struct {
	Name string `json:"name"`
	Kind string `json:"kind"` // world, server, worker, client
	Tags string `json:"tags,omitempty"`
}

// leadership is a time during which a server believes it leads.
type leadership struct {
	Lane int    `json:"lane"`
	Term uint64 `json:"term"`
	From int64  `json:"from"`
	To   int64  `json:"to"`
}

// absence is a time during which a member's agent was down.
type absence struct {
	Lane int    `json:"lane"`
	From int64  `json:"from"`
	To   int64  `json:"to"`
	Why  string `json:"why"`
}

// fault is an injected fault.
type fault struct {
	Verb   string `json:"verb"`
	Text   string `json:"text"`
	Lanes  []int  `json:"lanes"`
	Side   []int  `json:"side,omitempty"`   // for a partition or clog: the lanes of the first side
	OneWay bool   `json:"oneWay,omitempty"` // only the first side does not reach the other
	From   int64  `json:"from"`
	To     int64  `json:"to"`
}

// evidence is one violation of a promise.
type evidence struct {
	Promise string `json:"promise"`
	At      int64  `json:"at"`
	Text    string `json:"text"`
}

// lanesOf returns the lanes: the world, the members in the order of the scenario, and then clients in order of
// appearance.
func lanesOf(h *promise.History, records []sim.Record) ([]lane, map[string]int) {
	lanes := []lane{{Name: "", Kind: "world"}}
	laneOf := map[string]int{"": 0}
	add := func(l lane) {
		if _, known := laneOf[l.Name]; !known {
			laneOf[l.Name] = len(lanes)
			lanes = append(lanes, l)
		}
	}
	for _, m := range h.Members {
		kind := "worker"
		if m.Server {
			kind = "server"
		}
		add(lane{Name: m.Name, Kind: kind, Tags: tagText(m.Tags)})
	}
	for _, r := range h.Requests {
		add(lane{Name: r.Client, Kind: "client"})
	}
	for _, r := range records {
		add(lane{Name: r.Member, Kind: "client"})
	}
	return lanes, laneOf
}

func tagText(tags map[string]string) string {
	var parts []string
	for key, value := range tags {
		parts = append(parts, key+"="+value)
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

// addLeaders adds the leaderships. A crash ends one.
func (p *picture) addLeaders(h *promise.History, laneOf map[string]int) {
	for _, l := range h.Leaders {
		to := until(l.To)
		for _, c := range h.Crashes {
			if at := micros(c.At); c.Member == l.Member && c.At >= l.From && (to < 0 || at < to) {
				to = at
			}
		}
		p.Leaders = append(p.Leaders, leadership{laneOf[l.Member], l.Term, micros(l.From), to})
	}
}

// whyAbsent names the reason for an absence by faults other than crashes.
var whyAbsent = map[string]string{
	"leave":           "left",
	"rolling-restart": "restarting",
	"upgrade":         "upgrading",
	"rekey":           "restarting",
}

// addAbsences pairs each end of an agent with its next start.
func (p *picture) addAbsences(h *promise.History, laneOf map[string]int, starts map[string][]time.Duration) {
	for _, c := range h.Crashes {
		a := absence{laneOf[c.Member], micros(c.At), -1, "crashed"}
		for _, f := range h.Faults {
			why, known := whyAbsent[f.Verb]
			if known && f.From <= c.At && (f.To < 0 || c.At <= f.To) && slices.Contains(f.Members, c.Member) {
				a.Why = why
			}
		}
		if c.PowerLost {
			a.Why = "without power"
		}
		if slices.ContainsFunc(h.Panics, func(x promise.Panic) bool { return x.Member == c.Member && x.At == c.At }) {
			a.Why = "panicked"
		}
		after := starts[c.Member]
		if i := slices.IndexFunc(after, func(at time.Duration) bool { return at >= c.At }); i >= 0 {
			a.To = micros(after[i])
		}
		p.Down = append(p.Down, a)
	}
}

func (p *picture) addFaults(h *promise.History, laneOf map[string]int) {
	for _, f := range h.Faults {
		x := fault{Verb: f.Verb, Text: f.Text, Lanes: []int{}, From: micros(f.From), To: until(f.To)}
		first, oneWay := firstSide(f.Text)
		x.OneWay = oneWay
		for _, name := range f.Members {
			n, known := laneOf[name]
			if !known {
				continue
			}
			x.Lanes = append(x.Lanes, n)
			if slices.Contains(first, name) {
				x.Side = append(x.Side, n)
			}
		}
		p.Faults = append(p.Faults, x)
	}
}

// firstSide reads a line of a scenario such as "partition m1 | m2, m3" or "partition m1 > m2". It returns nil for a
// fault without sides.
func firstSide(text string) (members []string, oneWay bool) {
	_, sides, _ := strings.Cut(text, " ")
	for _, sign := range []string{" | ", " > "} {
		if left, _, found := strings.Cut(sides, sign); found {
			return strings.Split(left, ", "), sign == " > "
		}
	}
	return nil, false
}

func (p *picture) addEvidence(verdicts []promise.Verdict) {
	for _, v := range verdicts {
		for _, e := range v.Evidence {
			p.Evidence = append(p.Evidence, evidence{promise.Title(v.Promise), micros(e.At), e.Text})
		}
	}
}

// until converts an end, which may be missing.
func until(d time.Duration) int64 {
	if d < 0 {
		return -1
	}
	return micros(d)
}
