package watch

// The sandbox has no brokers.
var brokers map[string]broker
