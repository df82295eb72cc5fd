package main

import "github.com/spf13/cobra"

func runDemo(cmd *cobra.Command, _ int) error { return refuseOnWindows(cmd) }
