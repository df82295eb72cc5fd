// Package field has the protobuf numbers of the fields that the store reads without decoding a whole record, mostly to
// filter and sort long lists. Pass the numbers to package peek:
//
//	outcome := peek.Number(record, field.ExecutionOutcome)
//
// Each name begins with the message that has the field. The compiler cannot check that a record is of that type.
package field
