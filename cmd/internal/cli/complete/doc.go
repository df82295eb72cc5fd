// Package complete completes arguments and flags in a shell, with names that it fetches from the cluster. For a fixed
// list of words, use [command.CompleteWords]. Begin with [Names].
package complete
