// Package orrerytest has the tests that drive the whole command line, against a fake agent, a server in memory or a
// real cluster. They share one package because linking the program is slow. Their working directory is cmd/orrery.
//
// Write a new test as a script in testdata/scripts, unless a process matters: TestScripts has the language. main_test.go
// compares commands with the transcripts in testdata/*.txt. A test of a single function belongs in that function's
// package.
package orrerytest
