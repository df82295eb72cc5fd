package watch

import "github.com/orrery-scheduler/orrery/proto/orrerypb"

// The sandbox has no brokers.
var brokers map[string]broker

type keeper struct{}

// Keep does nothing.
func (s *Sources) Keep([]*orrerypb.WatchedTrigger) {}

func (s *Sources) keeperOf(*orrerypb.WatchedTrigger) *keeper { return nil }
