package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// copyLasts is how long a copied key is a problem, unless its worker is removed. It outlasts a holiday.
const copyLasts = 30 * 24 * time.Hour

// reportAbsence reports a remote worker that is away, and should not be.
func reportAbsence(s *api.Status, m api.Member, hasPods bool, now time.Time) {
	w := m.Remote
	facts := ""
	if !w.AwaySince.IsZero() {
		facts += "; it has been away since " + w.AwaySince.UTC().Format(time.RFC3339)
	}
	if w.AwayUpTo != 0 {
		facts += ", for more than the expected " + api.FormatDays(time.Duration(w.AwayUpTo))
	}
	if w.Address != "" {
		facts += "; it last connected from " + w.Address
	}
	if !w.CertificateExpires.IsZero() && w.CertificateExpires.Before(now) {
		facts += "; the certificate that it trusted expired on " + w.CertificateExpires.UTC().Format(time.DateOnly)
	}
	cure := "run orrery member delete " + m.Name
	if hasPods {
		cure = explain.DeleteWithPods(m.Name)
		facts += "; its started pods continue"
	}
	if w.ForgetAfter != 0 {
		facts += "; forget_after does not remove it while it has an unfinished attempt"
	}
	absentWorker.report(s, subject{name: m.Name, scope: w.Scope, since: w.AwaySince},
		"remote worker %s is not connected: check its agent, whose log has the cause%s; "+
			"if it is gone for good, %s", m.Name, facts, cure)
}

// reportCopy reports a remote worker whose key two machines have used. Only the cluster's admins can void a key, so
// its team cannot acknowledge that.
func reportCopy(s *api.Status, m api.Member, now time.Time) {
	c := m.Remote.Copy
	if c == nil || now.Sub(c.At) > copyLasts {
		return
	}
	const unknown = "an unknown address"
	copiedKey.report(s, subject{name: m.Name, since: c.At},
		"two machines have used the key of remote worker %s, from %s and from %s, at %s; either can get its jobs "+
			"and their secrets: run orrery member delete %[1]s, and start each with an empty data-dir and its own name",
		m.Name, cmp.Or(c.Address, unknown), cmp.Or(c.OtherAddress, unknown), c.At.UTC().Format(time.RFC3339))
}

// warnOfCertificates names the remote workers that will soon be unable to connect, the most urgent first.
func warnOfCertificates(s *api.Status, members []api.Member, now time.Time) {
	ending := slices.DeleteFunc(slices.Clone(members), func(m api.Member) bool {
		w := m.Remote
		return w == nil || w.CertificateExpires.IsZero() || w.CertificateExpires.Sub(now) > trust.ExpiryNotice
	})
	if len(ending) == 0 {
		return
	}
	slices.SortStableFunc(ending, func(a, b api.Member) int {
		return a.Remote.CertificateExpires.Compare(b.Remote.CertificateExpires)
	})
	var names []string
	for _, m := range ending {
		name := m.Name
		if m.Status != api.MemberAlive {
			name += " (as of its last connection)"
		}
		names = append(names, name)
	}
	s.Warnings = append(s.Warnings, fmt.Sprintf("a certificate that remote workers need in order to reconnect "+
		"expires on %s (the earliest date); affected workers: %s; renew the certificate at their connect address, "+
		"or in their connect-ca-file",
		ending[0].Remote.CertificateExpires.UTC().Format(time.DateOnly), api.ListNames(names)))
}

// addDisplaced warns of the remote workers whose name a member of the gossip has taken. No list shows them.
func addDisplaced(c *gateway.Client, s *api.Status) error {
	barred := map[string]bool{}
	for _, m := range c.Members() {
		barred[m.Name] = placement.ClaimOf(m.Remote != nil, m.Status == api.MemberLeft).BarsWorkers()
	}
	workers, _ := c.Workers("") // the other parts report a failure
	var names []string
	for _, w := range workers {
		if barred[w.GetName()] && c.Sees(w.GetScope()) {
			names = append(names, w.GetName())
		}
	}
	if len(names) > 0 {
		s.Warnings = append(s.Warnings, "remote workers that get no work because another member has taken their name: "+
			api.ListNames(names)+"; make that member leave, or remove the worker with orrery member delete NAME")
	}
	return nil
}
