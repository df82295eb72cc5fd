// Package execution has the vocabulary of a job's runs: how executions and attempts are identified, why they
// exist, and how they end. The transitions between their states are in package store.
package execution
