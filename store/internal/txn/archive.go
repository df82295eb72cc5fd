package txn

import "github.com/orrery-scheduler/orrery/store/internal/archive"

func (tx *Tx) ArchiveOutbox() archive.Outbox {
	return archive.Outbox{Context: &tx.Context, Limits: tx.State.ArchiveLimits, Teams: tx.State.Teams(), Urgent: revocations}
}
