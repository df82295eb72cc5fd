// Package prompt asks the user for a confirmation, a choice or a secret. Questions go to stderr, so that stdout has
// only a command's result.
package prompt
