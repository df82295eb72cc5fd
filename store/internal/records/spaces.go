// Package records declares the key spaces of the state, and reads and writes their records. It knows their layout, and
// none of the rules that change them.
//
// Keys and records are hashed and stored in snapshots, so a released layout never changes. Malformed keys and records
// are bugs, and panic.
package records

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// Space is all keys with one prefix.
type Space struct {
	Prefix string // it ends with a slash, unless it is the only key of its space

	// Record is a nil message of the type of the values. It is nil itself if they are empty, or numbers.
	Record proto.Message

	// Derived says that the space is an index, which can be computed from the others. Indices keep the cost of queries
	// proportional to their answers.
	Derived bool

	// Bundled saves memory where records are small and come by the million. A value from such a space keeps its
	// whole bundle in memory.
	Bundled bool

	// Restore is zero for a derived space, which follows the others.
	Restore Restore
}

// The whole cluster.
var (
	// Meta has the settings and counters.
	Meta = Single{declare(Space{
		Prefix: "meta", Record: (*orrerypb.StateMeta)(nil),
		Restore: named(FromBoth, settingsSubject),
	})}

	// InForce has the pauses of jobs that are in force. It is absent if there are none.
	InForce = Single{declare(Space{
		Prefix: "in-force", Record: (*orrerypb.Holds)(nil),
		Restore: unnamed(FromSnapshot, "the next leader computes it from the pauses"),
	})}

	// Days counts the ends of executions, by the start of their day.
	Days = ByInstant{declare(Space{
		Prefix: "day/", Record: (*orrerypb.DayCount)(nil),
		Restore: unnamed(FromSnapshot, "it only counts the history"),
	})}

	// Boots has the last boot of each member's machine that was handled.
	Boots = ByName{declare(Space{
		Prefix: "boot/", Record: (*orrerypb.Boot)(nil),
		Restore: unnamed(FromBoth, "the cluster's win, so no job runs twice for a boot"),
	})}

	// InheritedBoots has the boots that the cluster of a restored snapshot had handled, by their boot ids.
	InheritedBoots = ByName{declare(Space{
		Prefix: "inherited-boot/", Record: (*orrerypb.Boot)(nil),
		Restore: unnamed(FromSnapshot, "no job runs twice for a boot, even if the member has a new name"),
	})}

	// Requests has the answers that retries get, by request id.
	Requests = ByName{declare(Space{
		Prefix: "request/", Record: (*orrerypb.RequestRecord)(nil), Bundled: true,
		Restore: unnamed(FromSnapshot, "a retry of an earlier request that has no answer is refused"),
	})}

	// RequestAges has the same request ids, by when they were issued.
	RequestAges = ByTimeAndName{declare(Space{Prefix: "asked/", Derived: true, Bundled: true})}

	// Notifications has those that wait to be sent.
	Notifications = ByID{declare(Space{
		Prefix: "note/", Record: (*orrerypb.Notification)(nil),
		Restore: named(FromEither, notificationSubject),
	})}

	// Told has the open incidents of each receiver, by the ids of both, with a space between.
	Told = ByName{declare(Space{
		Prefix: "told/", Record: (*orrerypb.Told)(nil),
		Restore: unnamed(FromCluster, "a restore does not change what receivers have heard"),
	})}

	// KnownProblems has the acknowledgements of problems that are in no job's attention, by the id of each.
	KnownProblems = ByName{declare(Space{
		Prefix: "known/", Record: (*orrerypb.KnownProblem)(nil),
		Restore: unnamed(FromSnapshot, "status lists them, and they change nothing that runs"),
	})}

	// Audit is the audit log.
	Audit = ByTime{declare(Space{
		Prefix: "audit/", Record: (*orrerypb.AuditRecord)(nil), Bundled: true,
		Restore: unnamed(FromBoth, "no entry is lost"),
	})}

	// Archive is the archive's outbox, by the number of each row.
	Archive = ByID{declare(Space{
		Prefix: "archive/", Record: (*orrerypb.ArchiveRow)(nil), Bundled: true,
		Restore: unnamed(FromBoth, "no row is lost"),
	})}
)

// Access.
var (
	// Tokens has tokens and logins.
	Tokens = ByID{declare(Space{
		Prefix: "token/", Record: (*orrerypb.TokenRecord)(nil),
		Restore: named(FromEither, tokenSubject),
	})}

	// TokenHashes has their ids, by their hash in hexadecimal.
	TokenHashes = ByName{declare(Space{Prefix: "hash/", Derived: true})}

	// Workers has the remote workers, including removed ones.
	Workers = ByName{declare(Space{
		Prefix: "worker/", Record: (*orrerypb.WorkerRecord)(nil),
		Restore: named(FromEither, workerSubject),
	})}

	// FormerScopes has the latest deletion of each scope.
	FormerScopes = ByName{declare(Space{
		Prefix: "former/", Record: (*orrerypb.FormerScope)(nil),
		Restore: unnamed(FromBoth, "the plan names their scopes"),
	})}

	// Secrets has the sealed secrets.
	Secrets = ByName{declare(Space{
		Prefix: "secret/", Record: (*orrerypb.SecretRecord)(nil),
		Restore: named(FromBoth, secretSubject),
	})}

	// SecretUsers has the uids of the jobs that refer to each secret, whether it is set or not.
	SecretUsers = ByNameAndID{declare(Space{Prefix: "uses/", Derived: true})}
)

// Calendars, pauses, resources and scopes. Their keys contain a ref: the kind, a slash, and the name.
var (
	// Named has the versions of each.
	Named = ByNameAndID{declare(Space{
		Prefix: "named/", Record: (*orrerypb.NamedRecord)(nil),
		Restore: named(FromBoth, namedSubject),
	})}

	// Users has the uids of the jobs that name a calendar or a resource, or that a pause holds.
	Users = ByNameAndID{declare(Space{Prefix: "user/", Derived: true})}

	// UserCounts has their number, unless it is 0.
	UserCounts = ByName{declare(Space{Prefix: "users/", Derived: true})}

	// Walks has the last of these uids that the leader has examined since the definition changed.
	Walks = ByName{declare(Space{
		Prefix:  "walk/",
		Restore: unnamed(FromSnapshot, "it is the leader's progress"),
	})}
)

// Jobs. Unless a space says otherwise, its ids are their uids.
var (
	// Jobs has their states. A deleted job stays while anything refers to it.
	Jobs = ByID{declare(Space{
		Prefix: "job/", Record: (*orrerypb.JobState)(nil),
		Restore: named(FromBoth, jobSubject),
	})}

	// DeletedJobs has the latest due time that each deleted job has fired, by when the job's state was dropped and by
	// its uid. Only a restore that brings the job back needs it.
	DeletedJobs = ByTime{declare(Space{
		Prefix:  "deleted-job/",
		Restore: unnamed(FromEither, "it only keeps a later restore from repeating due times"),
	})}

	// Definitions has the versions of each job: the current one, recent ones, and those of open executions.
	Definitions = ByOwner{declare(Space{
		Prefix: "def/", Record: (*orrerypb.JobRecord)(nil),
		Restore: unnamed(FromBoth, "the plan names their jobs"),
	})}

	// UpgradeNotes says how a conversion has changed what jobs do, by the name of each job.
	UpgradeNotes = ByName{declare(Space{
		Prefix: "upgraded/", Record: (*orrerypb.UpgradeNote)(nil),
		Restore: unnamed(FromSnapshot, "status lists them"),
	})}

	// Undone has the work that each job has left undone, by a name for its date and values.
	Undone = ByOwnerAndName{declare(Space{
		Prefix: "undone/", Record: (*orrerypb.Undone)(nil),
		Restore: unnamed(FromEither, "attention lists them"),
	})}

	// UndoneAges has the same names, by the end of their latest runs.
	UndoneAges = ByOwnerAndTime{declare(Space{Prefix: "owing/", Derived: true})}

	// Names has the uid of the job that currently has each name.
	Names = ByName{declare(Space{Prefix: "name/", Derived: true, Bundled: true})}

	// Edges has the jobs that run after a job or wait for it, by the name of that parent.
	Edges = ByNameAndID{declare(Space{Prefix: "edge/", Derived: true})}

	// UUIDs has the jobs elsewhere, by the hash of their UUID.
	UUIDs = ByNameAndID{declare(Space{Prefix: "uuid/", Derived: true})}

	// Watches has the positions of each job's triggers on files and brokers.
	Watches = ByOwner{declare(Space{Prefix: "watch/", Derived: true})}

	// Due is the Scheduler's heap: jobs by their next due time, or by the end of their pause.
	Due = ByTime{declare(Space{Prefix: "due/", Derived: true, Bundled: true})}
)

// Executions. Unless a space says otherwise, its ids are theirs, and its owners are the uids of their jobs.
var (
	// Executions has the open ones and the history.
	Executions = ByID{declare(Space{
		Prefix: "exec/", Record: (*orrerypb.ExecutionRecord)(nil), Bundled: true,
		Restore: unnamed(FromBoth, "the plan names each open one as it is settled"),
	})}

	// Slots has the slots of each open execution that fans out, by their number.
	Slots = ByOwner{declare(Space{
		Prefix: "slot/", Record: (*orrerypb.SlotRecord)(nil),
		Restore: unnamed(FromBoth, "they follow their execution"),
	})}

	// LargeFields has the other fields of such an execution that grow with its slots.
	LargeFields = ByID{declare(Space{
		Prefix: "shelf/", Record: (*orrerypb.ExecutionRecord)(nil),
		Restore: unnamed(FromBoth, "they follow their execution"),
	})}

	// ChainOutbox has the chain decisions that are due, by the parent execution and the uid of the child.
	ChainOutbox = ByOwner{declare(Space{
		Prefix: "outbox/", Record: (*orrerypb.OutboxRow)(nil),
		Restore: unnamed(FromSnapshot, "they count as missed work of their job"),
	})}

	// Trees has the chains that are in progress, by their root.
	Trees = ByID{declare(Space{
		Prefix: "tree/", Record: (*orrerypb.TreeRecord)(nil),
		Restore: unnamed(FromSnapshot, "they follow their executions"),
	})}

	// Backfills has those that are in progress, and the latest others.
	Backfills = ByID{declare(Space{
		Prefix: "backfill/", Record: (*orrerypb.BackfillRecord)(nil),
		Restore: named(FromSnapshot, backfillSubject),
	})}

	// Open has the executions that are not closed.
	Open = ByJobVersion{declare(Space{Prefix: "open/", Derived: true})}

	// Queued has those that wait in a lane of their job.
	Queued = ByLane{declare(Space{Prefix: "queue/", Derived: true})}

	// Ready has the turns of those that wait for members, unless they are in one of the next two spaces.
	Ready = ByID{declare(Space{Prefix: "ready/", Derived: true})}

	// InLine has those that wait for members and use resources.
	InLine = ByID{declare(Space{Prefix: "lined/", Derived: true})}

	// Expected has those that wait for a ping.
	Expected = ByOwner{declare(Space{Prefix: "expected/", Derived: true})}

	// Wants has the amounts that the executions of InLine need, by resource and turn.
	Wants = ByNameAndID{declare(Space{Prefix: "wants/", Derived: true})}

	// Holds has the amounts that executions with a running attempt hold, by resource.
	Holds = ByNameAndID{declare(Space{Prefix: "holds/", Derived: true})}

	// Assigned has the executions with a running attempt, or with a slot that is due.
	Assigned = ByID{declare(Space{Prefix: "assigned/", Derived: true})}

	// Orphans has those of them with an orphaned attempt.
	Orphans = ByID{declare(Space{Prefix: "orphan/", Derived: true})}

	// Timers has the timers of executions, and those of jobs by their uid.
	Timers = ByTimer{declare(Space{Prefix: "timer/", Derived: true})}

	// Closed has the closed executions of all jobs, by their end. Each is also in one of the next four spaces.
	Closed = ByTime{declare(Space{Prefix: "closed/", Derived: true, Bundled: true})}

	// Runs has the latest runs of each job.
	Runs = ByOwner{declare(Space{Prefix: "past/", Derived: true, Bundled: true})}

	// Skips has the latest skips of each job.
	Skips = ByOwner{declare(Space{Prefix: "skip/", Derived: true, Bundled: true})}

	// RunsAside has earlier runs, which only age and size remove.
	RunsAside = ByOwner{declare(Space{Prefix: "aside/", Derived: true, Bundled: true})}

	// SkipsAside is like RunsAside, for skips.
	SkipsAside = ByOwner{declare(Space{Prefix: "missed/", Derived: true, Bundled: true})}
)

// Bookings. Their owners are the uids of their jobs, and their names are their keys.
var (
	// Bookings has all of them.
	Bookings = ByOwnerAndName{declare(Space{
		Prefix: "book/", Record: (*orrerypb.Booking)(nil),
		Restore: unnamed(FromBoth, "the plan names each that waits as it is settled"),
	})}

	// WaitingBookings has those that have not started.
	WaitingBookings = ByOwnerAndTime{declare(Space{Prefix: "booked/", Derived: true})}

	// HeldBookings has those that a restore holds, in place of WaitingBookings.
	HeldBookings = ByOwnerAndTime{declare(Space{Prefix: "doubt/", Derived: true})}

	// DoneBookings has those that have ended.
	DoneBookings = ByOwnerAndTime{declare(Space{Prefix: "spent/", Derived: true})}

	// FailedBookings has those of them that have failed or were lost.
	FailedBookings = ByOwnerAndTime{declare(Space{Prefix: "failed/", Derived: true})}

	// OtherKeys has the bookings of files by their other key, a slash, and their own key.
	OtherKeys = ByOwnerAndName{declare(Space{Prefix: "otherkey/", Derived: true})}

	// BookingWakes has jobs by when one of their bookings can start.
	BookingWakes = ByTime{declare(Space{Prefix: "wake/", Derived: true})}

	// OldestDone has jobs by their oldest done booking.
	OldestDone = ByTime{declare(Space{Prefix: "forget/", Derived: true})}

	// DoneCounts has jobs by their number of done bookings, in the place of a time.
	DoneCounts = ByTime{declare(Space{Prefix: "most/", Derived: true})}
)

// spaces has them by prefix. The declarations above fill it, and nothing changes it afterwards.
var spaces = map[string]*Space{}

func declare(s Space) *Space {
	if spaces[s.Prefix] != nil {
		panic("store: the space " + s.Prefix + " is declared twice")
	}
	spaces[s.Prefix] = &s
	return &s
}

// All returns the spaces, by prefix. They must not be modified.
func All() []*Space {
	return slices.SortedFunc(maps.Values(spaces), func(a, b *Space) int { return cmp.Compare(a.Prefix, b.Prefix) })
}

// SpaceOf returns the space of a key, or nil if this release does not know it.
func SpaceOf(key string) *Space { return spaces[kv.SpaceOf(key)] }

// NewMap returns an empty map for these spaces. Close it, or its goroutine leaks.
func NewMap() (*kv.Map, error) { return kv.Open(layoutOf) }

// layoutOf keeps records in BuntDB, and each index in its own tree.
func layoutOf(prefix string) kv.Layout {
	s := spaces[prefix]
	if s == nil {
		return kv.Layout{}
	}
	return kv.Layout{OwnTree: s.Derived, Bundled: s.Bundled}
}
