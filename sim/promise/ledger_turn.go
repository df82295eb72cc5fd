package promise

// giveUpTurn ends the permission of an execution that gets a new one. A run of a backfill has filled its job until
// then, either itself or through the run that it has stepped back for.
func (x *execution) giveUpTurn(at point) {
	if x.backfill != nil && x.permitted.happened() && x.permitted.at < at.at {
		x.formerTurns = append(x.formerTurns, pause{from: x.permitted, to: at})
	}
	x.permitted = point{}
}
