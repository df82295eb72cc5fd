// Package spelling adds the hidden spellings of commands and flags. The help and the manual show one spelling of each.
// The others are Dkron's, or are what people try, such as `job rm`. Such a guess
// runs if it can mean only one thing, and otherwise fails with advice.
//
// Begin with [AddAll]. The words of other tools, such as kubectl, are in [command.Vocabulary].
package spelling
