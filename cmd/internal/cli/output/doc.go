// Package output prints the result of a command in the format that --output selects, and repeats it for --watch.
// Results go to stdout; notes and warnings go to stderr. The package also formats table cells, and leaves the layout of
// tables to package printer. Begin with [Show].
package output
