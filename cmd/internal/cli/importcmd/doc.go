// Package importcmd has `orrery job import` and `orrery calendar import`. They convert the files of cron, Kubernetes,
// Dkron, Healthchecks and calendar programs to definitions, note what will behave differently, and print or apply the
// result. They never contact the other system. Only `job import crontab --watch` writes files.
//
// Begin with import.go, which has the steps that all formats share. Each format has its own file, and crontabs have
// three more: for finding the jobs of their lines, for --check, and for --watch.
package importcmd
