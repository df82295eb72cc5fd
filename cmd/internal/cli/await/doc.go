// Package await follows an execution to its end, as --wait and --follow do: it shows the output or the progress, says
// which output is missing, and turns the outcome into the command's error.
//
// An execution that runs on several members, or for several items, has one part for each, with an ID such as 17.3. An
// item is an entry in the list of a job with `each`. Begin with [ShowStarted].
package await
