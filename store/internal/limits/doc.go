// Package limits bounds the tables that all teams share, such as jobs, bookings and history, and measures how much of
// each table a team uses.
//
// A team is a scope that has a definition. A full table either refuses new rows or drops old ones. A table that
// refuses gives each team only a share of the room that the other teams leave. A table that drops takes the rows from
// the team that has most. Package teams has these rules, and this package applies them to jobs and their runs.
//
// To limit a large table, count with a [kv.Usage]. A usage is derived from the records, so it is in neither snapshots
// nor the state's hash. Package reads reports the usage to status.
//
// The package owns no key space, and changes no job or execution. Its checks return a refusal or nil, and its callers
// do the dropping. Begin with [CheckJobLimit] for a table that refuses, and with [HistoryTable] for one that drops.
package limits
