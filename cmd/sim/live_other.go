//go:build !linux

package main

import (
	"context"
	"errors"
	"io"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

func checkLive(*scenario.Scenario) error {
	return errors.New("--engine live needs Linux")
}

func (f *liveFlags) build(
	context.Context, []*scenario.Scenario, io.Writer,
) (func(context.Context, job) *outcome, error) {
	return nil, checkLive(nil)
}
