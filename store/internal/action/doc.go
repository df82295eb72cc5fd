// Package action names the actions of the audit log. Each row of the log has one action, which says what the row's
// author did. The texts are stored, archived and shown to users, so they never change. Package audit keeps the log
// itself.
package action
