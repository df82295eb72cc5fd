package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/backup"
	"github.com/orrery-scheduler/orrery/store/internal/edits"
	"github.com/orrery-scheduler/orrery/store/internal/forecast"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
	"github.com/orrery-scheduler/orrery/store/internal/repairs"
	"github.com/orrery-scheduler/orrery/store/internal/requests"
	"github.com/orrery-scheduler/orrery/store/internal/retention"
	"github.com/orrery-scheduler/orrery/store/internal/runs"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/upgrade"
)

// commands is the table of all commands that the log can contain. Each command is declared in the package that
// implements it.
var commands = apply.NewTable(
	edits.Commands,
	starts.Commands,
	runs.Commands,
	repairs.Commands,
	alerts.Commands,
	[]txn.Command{
		life.HoldsCommand,
		forecast.CheckFinishCommand,
		retention.ForgetCommand,
		retention.ClearHistoryCommand,
		upgrade.RaiseVersionCommand,
		backup.LearnCommand,
	},
	apply.Through((*txn.Tx).AccessWriter, auth.Commands...),
	apply.Through((*txn.Tx).SecretsWriter, secrets.Commands...),
	apply.Through(alerts.Outbox, notices.Commands...),
	apply.Through((*txn.Tx).AuditLog, audit.Commands...),
	apply.Through(history.ArchiveWriter, archive.Commands...),
)

// applyOnce executes a command, unless its request id was already answered: a client's retry gets the stored answer,
// and has no second effect.
func applyOnce(tx *txn.Tx, command *orrerypb.Command) *orrerypb.Answer {
	tx.At = command.AtNs
	tx.Request = command.RequestId
	tx.Author = command.Author
	tx.Affected = nil
	history.FinishRecovery(tx)
	tx.Meta.LastAtNs = max(tx.Meta.LastAtNs, tx.At)
	tx.State.CommandsApplied++
	repeatable := command.RequestId != "" && !tx.Knob("forget-requests")
	if repeatable {
		if answer := requests.Answered(&tx.Context, command.IssuedNs); answer != nil {
			return answer
		}
	}
	answer := runCommand(tx, command)
	if repeatable {
		requests.Remember(&tx.Context, tx.State.Teams(), command.IssuedNs, answer)
	}
	if command.Author != nil && tx.Rights.May(access.RoleRead, tx.Scope) {
		answer.Scope = tx.Scope
	}
	return answer
}

// runCommand takes a command through the steps that all commands share. It checks the author's rights and the revision,
// applies the command, and adds a row to the audit log if the state has changed.
func runCommand(tx *txn.Tx, command *orrerypb.Command) *orrerypb.Answer {
	row, body := commands.Find(command)
	if refused := tx.Authorize(row, body); refused != nil {
		return refused
	}
	if tx.Meta.Restored.GetDrill() && reachesOut(command) {
		return apply.Refusal(restore.ErrDrill)
	}
	if refused := checkRevision(tx, command.Revision, row.Basis(body)); refused != nil {
		return refused
	}
	if isStale(tx, command) {
		return apply.Outdated("the cluster's time was corrected while the command was computed")
	}
	tx.Moved = apply.Move{}
	answer := row.Apply(tx, body)
	if !answer.Changed {
		return answer
	}
	answer.Index = tx.Index
	if !tx.IsAudited() {
		return answer
	}
	if entry := row.Audit(tx, body, answer); entry != nil {
		entry.Scope = cmp.Or(entry.Scope, tx.Scope)
		tx.Audit(entry)
	}
	return answer
}

// isStale reports whether a command was stamped before the latest step of the time, which was forward. Whatever it began
// would be as old as the step: a deadline would have passed, and a notification would have expired.
func isStale(tx *txn.Tx, command *orrerypb.Command) bool {
	return command.AtNs != 0 && command.AtNs < tx.Meta.StaleBeforeNs && command.GetSetClock() == nil && command.GetRaiseVersion() == nil
}

// checkRevision refuses a command that the leader computed from outdated named definitions, such as a due time that was
// decided just before a calendar changed. revision is the revision that the leader saw, and basis says which
// definitions the command depends on. The result is nil if the command may proceed.
//
// Commands that write jobs test tx.Revised themselves, because most jobs depend on no named definition.
func checkRevision(tx *txn.Tx, revision uint64, basis apply.Basis) *orrerypb.Answer {
	tx.CatalogChanged = revision != tx.Meta.Revision
	switch {
	case basis == apply.AllDefinitions && tx.CatalogChanged:
		return answers.OutdatedByRevision()
	case basis == apply.MemberDefinitions && revision < tx.Meta.MembersRevision:
		return answers.OutdatedByRevision()
	}
	return nil
}
