// Package describe has the phrases, tables and counts that several groups of commands show, so that a pause or an
// acknowledged problem reads the same everywhere. Wording that only one group uses stays with that group. Nothing here
// changes the cluster.
package describe
