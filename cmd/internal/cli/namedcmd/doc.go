// Package namedcmd has the commands for the definitions other than jobs, which the API calls named definitions:
// calendar, pause, resource and scope. It also has `orrery resume`, which ends a pause. Begin with kinds.go, which
// builds the verbs that all four kinds share.
package namedcmd
