// Package statuscmd has the commands that give an overview of the cluster: status, health, top, problem and upcoming.
// The members decide what counts as a problem, and this package lays out their answer. Only `problem acknowledge`
// changes anything. Begin with status.go.
package statuscmd
