package report

import (
	"bytes"
	"cmp"
	"html/template"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
)

// Campaign has the results of many seeds for one build.
type Campaign struct {
	Release  string    `json:"release"`
	Commit   Commit    `json:"commit,omitzero"`
	Begun    time.Time `json:"begun"`
	Sources  []*Source `json:"sources"`
	Failures []*Failed `json:"failures"`
}

// Commit identifies the code of a build. The zero value means that it is unknown.
type Commit struct {
	Hash     string    `json:"hash"`               // abbreviated
	Time     time.Time `json:"time"`               // when it was committed
	Modified bool      `json:"modified,omitempty"` // the build had uncommitted changes
}

// Source is one kind of run in a campaign, with the totals of its runs.
type Source struct {
	Name           string         `json:"name"`
	Command        string         `json:"command"`
	Next           uint64         `json:"next"` // the next seed; all from First up to it were run
	Runs           int            `json:"runs"`
	Broken         int            `json:"broken"` // runs that broke a promise
	VirtualSeconds float64        `json:"virtual_seconds"`
	RealSeconds    float64        `json:"real_seconds"`
	Judged         map[string]int `json:"judged"` // how often each promise had something to check
	Faults         map[string]int `json:"faults"` // how often each fault was injected
	Probes         map[string]int `json:"probes"` // in how many parts of the campaign each was reached
	ProbesKnown    int            `json:"probes_known"`

	First uint64 `json:"first,omitempty"` // the first seed; 0 is 1

	// How many decisions of the product's code its runs took, and how many there are; 0 if they were not counted.
	Decisions      int `json:"decisions,omitempty"`
	DecisionsKnown int `json:"decisions_known,omitempty"`
}

// Failed is one way to break a promise.
type Failed struct {
	Source   string   `json:"source"`
	Promise  string   `json:"promise"`
	Job      string   `json:"job,omitempty"`
	Kind     string   `json:"kind"`
	Runs     int      `json:"runs"`
	Seed     uint64   `json:"seed"`
	Evidence []string `json:"evidence"`
	Scenario string   `json:"scenario,omitempty"` // the smallest failing one that was found
}

var campaignPage = template.Must(
	template.New("campaign").Funcs(template.FuncMap{"hours": hours, "title": promise.Title}).
		Parse(asset("campaign.html")),
)

func hours(seconds float64) float64 { return seconds / 3600 }

// CampaignPage renders campaigns as an HTML page, newest first.
func CampaignPage(all []*Campaign) ([]byte, error) {
	type row struct {
		Name string
		N    int
	}
	type view struct {
		*Campaign
		Runs                   int
		Virtual, Real          float64
		Judged, Faults, Probes []row
	}
	rows := func(c *Campaign, of func(*Source) map[string]int) (list []row) {
		sum := map[string]int{}
		for _, s := range c.Sources {
			for name, n := range of(s) {
				sum[name] += n
			}
		}
		for _, name := range slices.Sorted(maps.Keys(sum)) {
			list = append(list, row{name, sum[name]})
		}
		return list
	}
	var views []view
	for _, c := range all {
		v := view{
			Campaign: c,
			Judged:   rows(c, func(s *Source) map[string]int { return s.Judged }),
			Faults:   rows(c, func(s *Source) map[string]int { return s.Faults }),
			Probes:   rows(c, func(s *Source) map[string]int { return s.Probes }),
		}
		for i := range v.Judged {
			v.Judged[i].Name = promise.Title(v.Judged[i].Name)
		}
		slices.SortFunc(v.Judged, func(a, b row) int { return cmp.Compare(a.Name, b.Name) })
		for _, s := range c.Sources {
			v.Runs = v.Runs + s.Runs
			v.Virtual = v.Virtual + s.VirtualSeconds
			v.Real = v.Real + s.RealSeconds
		}
		views = append(views, v)
	}
	slices.SortStableFunc(views, func(a, b view) int { return cmp.Compare(b.Begun.UnixNano(), a.Begun.UnixNano()) })
	var page bytes.Buffer
	err := campaignPage.Execute(&page, views)
	return page.Bytes(), err
}
