package status

import "github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"

// CheckWith is one check of [Reporter.Monitor] on a server.
func (r *Reporter) CheckWith(c *gateway.Client, alerts Alerts) error { return r.checkOnce(c, alerts) }

// CheckOnce is one check of [Reporter.Monitor].
func (r *Reporter) CheckOnce(c *gateway.Client) error { return r.checkOnce(c, noAlerts{}) }
