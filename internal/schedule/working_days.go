package schedule

// W names working days by their place in a month: the third, the last, the nearest to the 15th. If runs are for the day
// before or after, the rules differ in what they count:
//
//	6  the days on which runs start, Monday to Friday, whose dates are allowed
//	7  the days on which runs start, whose dates are allowed and from Monday to Friday
//	8  those dates themselves, in their own month; so the run for the last one may start in the next month

// working returns the days of a month whose runs are for a working day that d names. open are its open days.
func (r *dayRule) working(d *dates, m month, open uint64) uint64 {
	if r.shift == 0 {
		return d.working(m, r.counted(open, m.workdays()))
	}
	var days uint64
	switch rules := r.rulesIn(m); {
	case rules == Rules6:
		days = d.working(m, r.counted(open, m.workdays()))
	case rules == Rules7:
		days = d.working(m, r.counted(open, r.workdays(m)))
	case r.shift < 0:
		days = r.workingDates(d, m) << 1
	default:
		days = r.workingDates(d, m) >> 1
	}
	other := m.beside(r.shift) // one run of m is for a date in it
	if r.rulesIn(other) >= Rules8 && has(r.workingDates(d, other), other.edge(r.shift)) {
		days |= 1 << m.edge(-r.shift)
	}
	return days & m.all()
}

// workingDates returns the dates of a month that d names as working days.
func (r *dayRule) workingDates(d *dates, m month) uint64 {
	return d.working(m, r.counted(r.allowed(m), m.workdays()))
}

// counted returns the working days among some allowed ones: with Only, all of them.
func (r *dayRule) counted(allowed, mondayToFriday uint64) uint64 {
	if len(r.only) > 0 {
		return allowed
	}
	return allowed & mondayToFriday
}

// workdays returns the days of a month whose runs are for a date from Monday to Friday.
func (r *dayRule) workdays(m month) uint64 {
	return eachWeek(workdays, (m.weekday()+r.shift+7)%7) & m.all()
}

// rulesIn returns the rules by which W counts in a month.
func (r *dayRule) rulesIn(m month) Rules {
	if r.former.Rules != 0 && m.first < r.former.Until.day() {
		return r.former.Rules
	}
	return r.rules
}
