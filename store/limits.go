package store

import (
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/reads"
)

// MaxJobs is the maximum number of jobs in a cluster. Every server holds all jobs in memory, and this is the largest
// number with which restarts, takeovers and restores are measured. A state that had more jobs before the limit was
// introduced keeps them.
const MaxJobs = limits.MaxJobs

// MaxBookings is the maximum number of bookings in a cluster, including bookings that are done.
const MaxBookings = limits.MaxBookings

// MaxWatches is the maximum number of triggers on files and brokers in a cluster. A single member may have to watch all
// of them.
const MaxWatches = limits.MaxWatches

// MaxResourcesAsked is the most resources that one request may ask about, so that the lists of their holders and
// waiters fit into one message.
const MaxResourcesAsked = reads.MaxResourcesAsked

// The values of Fill.of for the tables of limited size that all teams share. The list is complete.
const (
	// These tables drop old rows when they are full.
	TableAudit         = reads.TableAudit
	TableHistory       = reads.TableHistory // measured in bytes
	TableNotifications = reads.TableNotifications
	TableLogins        = reads.TableLogins

	// These tables refuse new rows when they are full.
	TableJobs         = limits.TableJobs
	TableTokens       = reads.TableTokens
	TableSecrets      = reads.TableSecrets
	TableCalendars    = reads.TableCalendars
	TablePauses       = reads.TablePauses
	TableResources    = reads.TableResources
	TableScopes       = reads.TableScopes
	TableTriggers     = reads.TableTriggers
	TableBackfills    = reads.TableBackfills
	TableBookings     = reads.TableBookings
	TableBookingBytes = limits.TableBookingBytes
)
