// Package leadership is the lowest part of the Dispatcher. It holds what every other part needs to know about the
// current leadership ([State]), and carries their commands to the Proposer and their queries to the Store. [Reads]
// batches the most frequent query, the one for executions.
//
// The package decides nothing, and does not interpret answers. Begin with state.go.
package leadership
