package records

// Each space has one of the layouts below, which builds and parses its keys. Of returns the prefix of the keys that
// begin with its arguments. The id at the end of a key is parsed by [LastNumber].

// Single is a space with one key.
type Single struct{ *Space }

// Key returns that key.
func (s Single) Key() string { return s.Prefix }

// ByID has the keys <id>.
type ByID struct{ *Space }

// Key returns the key of an id.
func (s ByID) Key(id uint64) string { return s.Prefix + Number(id) }

// ByName has the keys <name>.
type ByName struct{ *Space }

// Key returns the key of a name.
func (s ByName) Key(name string) string { return s.Prefix + name }

// Name is the inverse of Key.
func (s ByName) Name(key string) string { return key[len(s.Prefix):] }

// ByInstant has the keys <time>.
type ByInstant struct{ *Space }

// Key returns the key of a time, in Unix nanoseconds.
func (s ByInstant) Key(at int64) string { return s.Prefix + Instant(at) }

// ByOwner has the keys <owner>/<id>.
type ByOwner struct{ *Space }

// Of returns the prefix of an owner.
func (s ByOwner) Of(owner uint64) string { return s.Prefix + Number(owner) + "/" }

// Key returns the key of an owner's id.
func (s ByOwner) Key(owner, id uint64) string { return s.Prefix + Number(owner) + "/" + Number(id) }

// Owner returns the owner in a key.
func (s ByOwner) Owner(key string) uint64 { return s.firstNumber(key) }

// ByNameAndID has the keys <name>/<id>.
type ByNameAndID struct{ *Space }

// Of returns the prefix of a name.
func (s ByNameAndID) Of(name string) string { return s.Prefix + name + "/" }

// Key returns the key of an id under a name.
func (s ByNameAndID) Key(name string, id uint64) string { return s.Prefix + name + "/" + Number(id) }

// ByTime has the keys <time>/<id>.
type ByTime struct{ *Space }

// Of returns the prefix of a time, in Unix nanoseconds.
func (s ByTime) Of(at int64) string { return s.Prefix + Instant(at) + "/" }

// Key returns the key of an id at a time.
func (s ByTime) Key(at int64, id uint64) string { return s.Prefix + Instant(at) + "/" + Number(id) }

// Time returns the time in a key.
func (s ByTime) Time(key string) int64 { return TimeAfter(s.Prefix, key) }

// ByTimeAndName has the keys <time>/<name>.
type ByTimeAndName struct{ *Space }

// Key returns the key of a name at a time, in Unix nanoseconds.
func (s ByTimeAndName) Key(at int64, name string) string { return s.Prefix + Instant(at) + "/" + name }

// Split is the inverse of Key.
func (s ByTimeAndName) Split(key string) (at int64, name string) {
	return TimeAfter(s.Prefix, key), s.afterFirst(key)
}

// ByOwnerAndName has the keys <owner>/<name>.
type ByOwnerAndName struct{ *Space }

// Of returns the prefix of an owner.
func (s ByOwnerAndName) Of(owner uint64) string { return s.Key(owner, "") }

// Key returns the key of an owner's name.
func (s ByOwnerAndName) Key(owner uint64, name string) string {
	return s.Prefix + Number(owner) + "/" + name
}

// Split is the inverse of Key.
func (s ByOwnerAndName) Split(key string) (owner uint64, name string) {
	return s.firstNumber(key), s.afterFirst(key)
}

// ByOwnerAndTime has the keys <owner>/<time><name>.
type ByOwnerAndTime struct{ *Space }

// Of returns the prefix of an owner.
func (s ByOwnerAndTime) Of(owner uint64) string { return s.Prefix + Number(owner) + "/" }

// Key returns the key of an owner's name at a time, in Unix nanoseconds.
func (s ByOwnerAndTime) Key(owner uint64, at int64, name string) string {
	return s.Of(owner) + Instant(at) + name
}

// Split is the inverse of Key.
func (s ByOwnerAndTime) Split(key string) (owner uint64, at int64, name string) {
	rest := s.afterFirst(key)
	return s.firstNumber(key), TimeAfter("", rest), rest[Digits:]
}

// ByJobVersion has the keys <uid>/<version>/<id>.
type ByJobVersion struct{ *Space }

// Of returns the prefix of a job.
func (s ByJobVersion) Of(uid uint64) string { return s.Prefix + Number(uid) + "/" }

// OfVersion returns the prefix of one version of a job.
func (s ByJobVersion) OfVersion(uid, version uint64) string { return s.Of(uid) + Number(version) + "/" }

// Key returns the key of an id under a version of a job.
func (s ByJobVersion) Key(uid, version, id uint64) string {
	return s.OfVersion(uid, version) + Number(id)
}

// Owner returns the uid in a key.
func (s ByJobVersion) Owner(key string) uint64 { return s.firstNumber(key) }

// ByLane has the keys <uid>/<lane>/<id> or, in a lane that is ordered by date, <uid>/<lane>/<date>/<id>.
type ByLane struct{ *Space }

// Of returns the prefix of a job's lane.
func (s ByLane) Of(uid uint64, lane string) string { return s.Prefix + Number(uid) + "/" + lane + "/" }

// OfDate returns the prefix of a date in a job's lane.
func (s ByLane) OfDate(uid uint64, lane string, date int32) string {
	return s.Of(uid, lane) + Number(uint64(date)) + "/"
}

// Key returns the key of an id in a lane without dates.
func (s ByLane) Key(uid uint64, lane string, id uint64) string { return s.Of(uid, lane) + Number(id) }

// KeyOnDate returns the key of an id in a lane with dates.
func (s ByLane) KeyOnDate(uid uint64, lane string, date int32, id uint64) string {
	return s.OfDate(uid, lane, date) + Number(id)
}

// ByTimer has the keys <time>/<id>/<kind>/<slot>.
type ByTimer struct{ *Space }

// Key returns the key of a timer that ends at a time, in Unix nanoseconds.
func (s ByTimer) Key(at int64, id, kind, slot uint64) string {
	return s.Prefix + Instant(at) + "/" + Number(id) + "/" + Number(kind) + "/" + Number(slot)
}

// Split is the inverse of Key.
func (s ByTimer) Split(key string) (at int64, id, kind, slot uint64) {
	rest := s.afterFirst(key)
	return TimeAfter(s.Prefix, key), ParseNumber(rest[:Digits]), ParseNumber(rest[Digits+1:][:Digits]), LastNumber(key)
}

func (s *Space) firstNumber(key string) uint64 { return ParseNumber(key[len(s.Prefix):][:Digits]) }

// afterFirst returns what follows the first number of a key and its slash.
func (s *Space) afterFirst(key string) string { return key[len(s.Prefix)+Digits+1:] }
