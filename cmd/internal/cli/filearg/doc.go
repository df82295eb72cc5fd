// Package filearg reads and writes the files that a command line names. For reading, the name "-" means stdin. The
// package does not interpret what the files contain.
package filearg
