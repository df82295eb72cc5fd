//go:build !unix

package config

// ExplainDenied returns err: files have no owners here.
func ExplainDenied(err error) error { return err }
