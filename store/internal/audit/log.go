// Package audit is the audit log. A row is written together with its change: a client's command adds one only if it has
// changed the state, and a repeated request keeps its first. An action that does not change the state is recorded
// beforehand, by a note.
//
// What the row of a command says is declared with that command: see [apply.Command].
package audit

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

const (
	// MaxRows is the maximum number of rows, in some 20 MB. It covers the largest list of jobs that can be
	// written at once.
	MaxRows = 100_000

	// MaxAge is how long a row is kept: three months.
	MaxAge = 92 * 24 * time.Hour
)

// The actions that the log itself must recognize.
const (
	ActionLogIn    = teams.ActionLogIn
	ActionEndLogin = teams.ActionEndLogin
	ActionTestJob  = "test_job"
)

var rowScope = peek.FieldOf((*orrerypb.AuditRecord)(nil), "scope")

// Table is the log as the teams share it. A row's age is its key.
var Table = &kv.Table{Space: records.Audit.Prefix, Read: func(key, value string) (kv.Row, bool) {
	return kv.Row{Owner: teams.OwnerOfAudit(value), Size: 1, Age: key}, true
}}

// Log adds rows within a command.
type Log struct{ archive.Outbox }

// Add writes a row for the current command, unless no client has sent that. It sets the row's id, time, author and
// index.
func (l Log) Add(row *orrerypb.AuditRecord) {
	if l.Author == nil {
		return
	}
	l.Meta.LastAudit++
	row.Id = l.Meta.LastAudit
	row.AtNs = l.At
	row.Author = l.Author
	row.Index = l.Index
	l.Outbox.AddAudit(row)
	l.KV.Put(records.Audit.Key(row.AtNs, row.Id), records.Encode(row))
	l.Trim()
}

// Trim drops the rows beyond [MaxRows].
func (l Log) Trim() {
	for l.KV.Count(records.Audit.Prefix) > MaxRows {
		l.ForgetAudit(l.Teams.NextToDrop(l.KV, Table, records.Audit.Prefix))
	}
}

// OldestBefore returns the key of the oldest row, and whether it is from before a time, in Unix nanoseconds.
func OldestBefore(t *kv.Tx, before int64) (key string, ok bool) {
	key = records.FirstKey(t, records.Audit.Prefix)
	return key, key != "" && records.Audit.Time(key) < before
}

// Merge adds the rows of another state. Rows that both have are kept once; a row with the id of a different one gets a
// new id from meta. So do all rows of another cluster, as the archive may have their ids. It does not trim the
// log.
func Merge(t *kv.Tx, meta *orrerypb.StateMeta, rows []*orrerypb.AuditRecord, ofOtherCluster bool) {
	taken := make(map[uint64]bool)
	for _, id := range records.AllIDs(t, records.Audit.Prefix) {
		taken[id] = true
	}
	for _, row := range rows {
		if _, both := t.Get(records.Audit.Key(row.AtNs, row.Id)); both {
			continue
		}
		if ofOtherCluster || taken[row.Id] {
			meta.LastAudit++
			row.Id = meta.LastAudit
		}
		t.Put(records.Audit.Key(row.AtNs, row.Id), records.Encode(row))
	}
}

// Commands has the note, which changes nothing except the log.
var Commands = []apply.Row[Log]{apply.Declare(apply.Command[Log, *orrerypb.Note]{
	Permit: func(l Log, note *orrerypb.Note) error {
		if note.Action == ActionTestJob {
			return l.CheckRole(access.RoleWrite, note.Scope, nil)
		}
		return l.CheckRole(access.RoleAdmin, note.Scope, nil)
	},
	Apply: func(Log, *orrerypb.Note) *orrerypb.Answer { return apply.Changed() },
	Audit: func(_ Log, note *orrerypb.Note, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{Action: note.Action, About: note.About}
	},
})}
