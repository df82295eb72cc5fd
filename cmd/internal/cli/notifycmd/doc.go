// Package notifycmd has `orrery notify`, which stores, lists and tests receivers. A receiver is a destination of
// notifications, such as a Slack channel. The messages are composed and sent by cmd/internal/notify.
package notifycmd
