package httpapi

import (
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// executionFilters are the filters that lists of executions share with their CSV.
type executionFilters struct {
	Archive *bool             `query:"archive" doc:"with limit: continue in the archive where the state ends; the default"`
	Member  string            `query:"member" doc:"only executions with an attempt on this member"`
	Reasons commaList         `query:"reason" doc:"only executions that ended for one of these comma-separated reasons"`
	Causes  commaList         `query:"cause" doc:"only executions with one of these comma-separated causes: $causes"`
	Search  string            `query:"search" doc:"only executions with this text in a parameter (as name=value), the name of an item, the key of their booking, or who started them; ignores case"`
	Date    string            `query:"date" doc:"only executions that run for this date, such as 2027-05-06"`
	Key     string            `query:"key" doc:"only the execution of the booking with this key, and its repairs"`
	By      string            `query:"by" doc:"only executions that this person or token started, booked, retried or marked; ignores case"`
	Params  map[string]string `query:"param" doc:"only executions with these values of parameters: param[name]=value. Secret values never match"`
	Items   bool              `query:"items" doc:"list each item of an execution that has items, instead of the whole; state and member then select items"`
	Item    string            `query:"item" doc:"list only the items of this name"`
	During  string            `query:"during" doc:"instead of from and to, in the cluster's zone: today, yesterday, this-week, last-week, this-month, last-month, a month such as 2027-03, or a date"`
}

// search returns the query for the filters and some comma-separated states.
func (q executionFilters) search(filter runs.Filter, state string) runs.Query {
	var states commaList
	_ = states.UnmarshalText([]byte(state)) // never fails
	return runs.Query{
		Filter:    filter,
		Member:    q.Member,
		Text:      q.Search,
		States:    states,
		Causes:    q.Causes,
		Reasons:   q.Reasons,
		Date:      q.Date,
		Key:       q.Key,
		By:        q.By,
		Params:    q.Params,
		Items:     q.Items,
		Item:      q.Item,
		NoArchive: !valueOr(q.Archive, true),
	}
}

// during returns the bounds of a period of [api.ParsePeriod] in the cluster's zone, or From and To for "".
func (q createdParams) during(c *call, period string) (from, to time.Time, err error) {
	if period == "" {
		return q.From.Time, q.To.Time, nil
	}
	if !q.From.IsZero() || !q.To.IsZero() {
		return from, to, check.Invalidf("during: expected neither from nor to with it")
	}
	catalog, err := c.client().RecentCatalog()
	if err != nil {
		return from, to, err
	}
	zone, err := schedule.LoadZone(catalog.Config.WithDefaults().Zone)
	if err != nil {
		return from, to, err
	}
	from, to, err = api.ParsePeriod(period, time.Now().In(zone))
	if err != nil {
		return from, to, check.Invalidf("during %v", err)
	}
	return from, to, nil
}
