// Package lookup resolves the names that a user types against the cluster. It lists the existing names of each kind,
// expands patterns such as "web-*", and suggests the name that a typo was meant to be. It only reads.
package lookup
