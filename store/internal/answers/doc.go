// Package answers words the errors that several commands and queries share. One wording matters for access control: a
// job that the caller may not see must give exactly the same error as a job that does not exist.
package answers
