// Package values computes the parameter values that an execution runs with, and the results that it hands to the next
// jobs of its chain. The functions are pure, and modify no record.
//
// An open execution does not store its final values, but the three sources from which [Of] computes them:
//
//   - Given has the values in the request that started the execution.
//   - Inherited has the parameters of the root, which is the first execution of the chain.
//   - Parents has the results of the executions that this execution runs after.
//
// The leader checks the values against the parameters' types when it accepts a request, and again when it sends an
// attempt to a member.
//
// A job follows a parent if its key each names that parent: the job then runs once for each of the parent's items, and
// each item gets the results of the same item in the parent.
package values
