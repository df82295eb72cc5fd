// Package rehearsecmd has `orrery rehearse`. A rehearsal simulates a period with the production scheduler, to predict
// which executions will be late, missed or skipped. The code calls that period the day, whatever its length. Nothing is
// run, and nothing in the cluster changes.
//
// The package gathers the jobs and members, and prints the reports. The simulation is in cmd/internal/service/rehearse.
// Begin with rehearse.go.
package rehearsecmd
