package store

import "github.com/orrery-scheduler/orrery/internal/feature"

// The functions in this file are released API, and remain for other programs. Code in this module calls [feature.Has]
// instead.

// KnowsPauseOfWrites reports whether a state of the given version can pause writes of jobs separately from the
// schedule.
func KnowsPauseOfWrites(version uint32) bool { return feature.Has(version, feature.PauseWrites) }

// KnowsTally reports whether a state of the given version keeps the counts of successes and errors that an imported job
// brings along.
func KnowsTally(version uint32) bool { return feature.Has(version, feature.Tally) }

// KnowsPeople reports whether a state of the given version identifies people by the claims iss and sub of their
// identity provider.
func KnowsPeople(version uint32) bool { return feature.Has(version, feature.People) }

// KnowsFanOut reports whether jobs can have each, parallel and stop_after in a state of the given version.
func KnowsFanOut(version uint32) bool { return feature.Has(version, feature.FanOut) }

// KnowsUnplaced reports whether a state of the given version handles executions without a member.
func KnowsUnplaced(version uint32) bool { return feature.Has(version, feature.Unplaced) }

// KnowsLists reports whether a state of the given version can write a list of jobs atomically.
func KnowsLists(version uint32) bool { return feature.Has(version, feature.Lists) }

// KnowsSetClock reports whether a state of the given version can follow a step of the leader's time.
func KnowsSetClock(version uint32) bool { return feature.Has(version, feature.SetClock) }

// KnowsDates reports whether a state of the given version has dates, waits, backfills and finish_by.
func KnowsDates(version uint32) bool { return feature.Has(version, feature.Dates) }

// KnowsOrphans reports whether a state of the given version records orphaned attempts.
func KnowsOrphans(version uint32) bool { return feature.Has(version, feature.Orphans) }

// KnowsHolds reports whether a state of the given version holds and releases executions, and knows the dates of
// backfills.
func KnowsHolds(version uint32) bool { return feature.Has(version, feature.Holds) }

// KnowsRetries reports whether a state of the given version lists and retries failed bookings.
func KnowsRetries(version uint32) bool { return feature.Has(version, feature.BookingRetries) }

// KnowsSearches reports whether all servers of a state of the given version search descriptions and the keys of
// bookings.
func KnowsSearches(version uint32) bool { return feature.Has(version, feature.Searches) }

// KnowsSealedResults reports whether a state of the given version hands on sealed results.
func KnowsSealedResults(version uint32) bool { return feature.Has(version, feature.HandOver) }

// KnowsCompat reports whether jobs can have a Compat in a state of the given version.
func KnowsCompat(version uint32) bool { return feature.Has(version, feature.Compat) }

// KnowsScopes reports whether a state of the given version can have scopes and tokens.
func KnowsScopes(version uint32) bool { return feature.Has(version, feature.Scopes) }

// KnowsPipelines reports whether the scopes of a state of the given version can have pipelines and read_tokens.
func KnowsPipelines(version uint32) bool { return feature.Has(version, feature.Pipelines) }

// Withdraws reports whether a state of the given version withdraws attempts that never started.
func Withdraws(version uint32) bool { return feature.Has(version, feature.Withdrawals) }

// Strands reports whether a state of the given version ends slots whose member does not return.
func Strands(version uint32) bool { return feature.Has(version, feature.Stranding) }

// KnowsWorkers reports whether a state of the given version can have remote workers and their tokens.
func KnowsWorkers(version uint32) bool { return feature.Has(version, feature.Workers) }
