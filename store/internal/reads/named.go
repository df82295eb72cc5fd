package reads

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A page of named definitions ends with the definition that takes the page over one of these limits, so that the page
// fits into a message and takes only a few milliseconds to build.
const (
	namedBytesListed = 1 << 20 // the encoded size of the page
	namedJobsListed  = 2000    // the jobs that are listed as users of the definitions
)

// listNamed fills r with one page of the named definitions (calendars, pauses, resources and scopes) that the caller
// may see, ordered by kind and name. req.Kind limits the list to one kind, and req.Name to one definition. With
// req.Former, each definition includes its visible earlier versions, newest first.
//
// The page starts after req.After. If more definitions follow the page, r.Cut is true, and the caller asks again with
// After set to the page's last definition, such as "calendar/holidays". r.Total counts the definitions of all pages.
//
// The error is Invalid for an unknown kind or a name without a kind, and NotFound if the requested definition is
// missing or hidden from the caller.
func listNamed(q txn.Query, req *orrerypb.ListNamedRequest, r *orrerypb.Response) error {
	named := q.State.Catalog
	hides := func(ref string) bool { return !txn.SeesNamed(q.Rights, defs.Current(named, ref).GetNamed()) }
	refs := slices.DeleteFunc(defs.Refs(named, req.Kind), hides)
	switch _, known := limits.MaxNamed[req.Kind]; {
	case !known && (req.Kind != "" || req.Name != ""):
		return check.Invalidf("list: unknown kind %q, want calendar, pause, resource or scope", req.Kind)
	case req.Name != "":
		refs = []string{defs.RefOf(req.Kind, req.Name)}
		if hides(refs[0]) {
			return check.Errorf(check.NotFound, "no %s %q", req.Kind, req.Name)
		}
	}
	r.Total, r.Revision = uint64(len(refs)), named.Revision()
	bytes, jobs := 0, 0
	for _, ref := range slices.DeleteFunc(refs, func(ref string) bool { return ref <= req.After }) {
		r.Cut = bytes > namedBytesListed || jobs > namedJobsListed
		if r.Cut {
			break
		}
		view, versions := catalog.NamedView(q, ref), defs.VersionsOf(named, ref)
		for i := len(versions) - 2; req.Former && i >= 0; i-- {
			if txn.SeesNamed(q.Rights, versions[i].Named) {
				view.Former = append(view.Former, versions[i].NamedRecord)
			}
		}
		r.Named = append(r.Named, view)
		bytes += proto.Size(view)
		jobs += len(view.Jobs)
	}
	return nil
}
