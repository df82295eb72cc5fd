package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// addFills reports the shared tables and the quotas that are full.
func addFills(c *gateway.Client, s *api.Status) error {
	quotas, full, err := c.Fills()
	reportFills(s, quotas, full)
	return err
}

// reportFills makes a problem of a table that refuses. One that drops old rows, and a quota, work as they were meant
// to, and are warnings.
func reportFills(s *api.Status, quotas map[string][]api.QuotaUse, full []*orrerypb.Fill) {
	var used []string
	for _, f := range full {
		table := strings.ReplaceAll(f.GetOf(), " ", "-")
		if loss := describeLoss(f); loss != "" {
			s.Warnings = append(s.Warnings, loss)
		} else if f.GetExhausted() {
			fullTable.report(s, subject{name: table},
				"the cluster has %d %s, which is the maximum, and refuses new ones: remove some", f.GetUsed(),
				rowsOf(f))
		} else {
			fullShare.report(s, subject{name: f.GetScope() + ":" + table, scope: f.GetScope()},
				"scope %s has %d of the cluster's %d %s, and cannot add more, because the rest is reserved for other "+
					"scopes: remove some",
				f.GetScope(), f.GetUsed(), f.GetLimit(), rowsOf(f))
		}
	}
	for _, scope := range slices.Sorted(maps.Keys(quotas)) {
		for _, u := range quotas[scope] {
			switch isRuns := u.Quota == string(access.QuotaRuns); {
			case u.Used < u.Limit, isRuns && u.Waiting == 0, !isRuns && u.Used == 0:
				// A quota of 0 is not full, but a rule.
			case isRuns:
				used = append(used, fmt.Sprintf(
					"scope %s is at its quota, with %v: an admin of the cluster can raise it",
					scope, u,
				))
			default:
				used = append(used, fmt.Sprintf(
					"scope %s is at its quota, with %v, and cannot add more: an admin of the cluster can raise it",
					scope, u,
				))
			}
		}
	}
	s.Warnings = append(s.Warnings, first(used)...)
	if len(used) > maxItems {
		s.Warnings = append(s.Warnings, fmt.Sprintf("more quotas are full, %d in all: see orrery scope list",
			len(used)))
	}
}

// describeLoss says who loses what in a full table that drops rows. It returns "" for one that refuses them.
func describeLoss(f *orrerypb.Fill) string {
	whose := "the oldest entries"
	if f.GetScope() != "" {
		whose = "the oldest entries of scope " + f.GetScope() + ", which has the most,"
	} else if f.GetUsed() < f.GetLimit() {
		whose = "the oldest entries that belong to no scope"
	}
	switch f.GetOf() {
	case store.TableAudit:
		return fmt.Sprintf(
			"the audit log is full, with %d changes, so %s are removed early: set audit-to to keep them elsewhere",
			f.GetLimit(), whose,
		)
	case store.TableHistory:
		return fmt.Sprintf("the history of executions is full, so %s are removed early, successes first: "+
			"lower the history of busy jobs, or raise history_max_bytes", whose)
	case store.TableNotifications:
		return fmt.Sprintf("the queue of undelivered notifications has reached its limit of %d, so %s are dropped: "+
			"check their receivers",
			f.GetLimit(), whose)
	case store.TableLogins:
		return fmt.Sprintf(
			"the cluster has reached its limit of %d logins, so each new login ends an older one: shorten login-lasts",
			f.GetLimit(),
		)
	}
	return ""
}

func rowsOf(f *orrerypb.Fill) string {
	switch f.GetOf() {
	case store.TableTriggers:
		return "triggers on folders and topics"
	case store.TableBackfills:
		return "backfills in progress"
	case store.TableBookings, store.TableBookingBytes:
		return f.GetOf() + " that wait"
	}
	return f.GetOf()
}
