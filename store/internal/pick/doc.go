// Package pick chooses a value within an expression, where an if statement would break up a literal or a call.
package pick
