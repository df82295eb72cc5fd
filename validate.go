package orrery

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Limits of a job: far above normal use, but low enough to protect the cluster, as every server
// holds all jobs and one log entry may carry hundreds.
const (
	maxJobBytes   = 64 << 10 // of all texts together
	maxNeeds      = 64
	maxTags       = 64
	maxTagMembers = 1000   // the n of "value:n"
	maxRetries    = 1000   // three and a half days at the longest default back-off
	maxQueueLimit = 10_000 // waiting executions of one job
	maxPriority   = 100
	maxMisfireMax = 10_000 // catch-ups after one gap: almost three hours at one per second
	maxHistory    = 10_000 // closed executions of one job
)

// killGraceReserve is the minimum difference between lost_after and a job's kill grace. A
// cut-off member sends TERM a kill grace and LeaseMargin before lost_after ends; the rest of
// the reserve is how long it may be out of touch before that.
const killGraceReserve = 10 * time.Second

// Validate reports whether the job can work. The error has code Invalid and one line that names
// the first invalid field as the job's definition writes it, its value, and what would be
// accepted. Defaults may be explicit or not. Validate does not check what depends on the
// cluster: whether its calendars exist, whether needed jobs exist or form a cycle, and
// whether a member offers the executor.
func (j Job) Validate(cfg ClusterConfig) error {
	for err := range j.problems(cfg) {
		return err
	}
	return nil
}

// Problems returns the errors that Validate would report one after another, at most one for
// each part of the definition.
func (j Job) Problems(cfg ClusterConfig) []error { return slices.Collect(j.problems(cfg)) }

func (j Job) problems(cfg ClusterConfig) iter.Seq[error] {
	cfg = cfg.WithDefaults()
	j = j.WithDefaults(cfg)
	return func(yield func(error) bool) {
		for _, check := range jobChecks {
			if err := check(j, cfg); err != nil && !yield(err) {
				return
			}
		}
	}
}

// jobChecks are the parts of a definition, in the order in which they are checked.
var jobChecks = []func(Job, ClusterConfig) error{
	Job.checkTexts,
	Job.checkOwner,
	Job.checkSchedule,
	Job.checkElsewhere,
	Job.checkTags,
	Job.checkOverlap,
	Job.checkMisfire,
	Job.checkRetry,
	Job.checkLimits,
	Job.checkOnLost,
	Job.checkNeeds,
	Job.checkWaitFor,
	Job.checkFinishBy,
	Job.checkParams,
	Job.checkTriggers,
	Job.checkUses,
	Job.checkExecutor,
	Job.checkNotify,
	Job.checkSlowAfter,
	Job.checkBefore,
	Job.checkAfter,
	Job.checkCompat,
	Job.checkLegacy,
}

// Warnings lists, one per line, valid settings that are probably mistakes. It does not check
// what depends on the cluster, such as whether a member matches the job's tags.
func (j Job) Warnings(cfg ClusterConfig, now time.Time) (all []string) {
	j.Compat = cmp.Or(j.Compat, cfg.Compat)
	if warning := warnName(j.Name); warning != "" {
		all = append(all, warning)
	}
	if schedule, err := j.draftSchedule(cfg); err == nil {
		all = append(all, schedule.WarningsAt(now)...)
		all = append(all, cfg.Calendars.warnings(j.Days.Calendars(), DateOf(now, schedule.Zone()))...)
		if j.Timezone != "" && j.ignoresTimezone(cfg) {
			all = append(all, "timezone: has no effect on "+quoted(j.Schedule)+", as in Dkron; write CRON_TZ="+j.Timezone+" before the schedule")
		}
		late := schedule.Misfire(j.MisfirePolicy(cfg)).After
		if !schedule.Manual() && !schedule.OnBoot() && !j.Disabled && schedule.Next(now.Add(-late)).IsZero() {
			all = append(all, "schedule: never due again: the job only runs when started manually")
		}
	}
	if j.Schedule != "" && len(j.Needs) > 0 {
		all = append(all, "schedule: combined with needs, the job runs both at its due times and after the jobs it needs")
	}
	if j.Schedule == "@manually" && len(j.Needs) == 0 && len(j.WaitFor) > 0 {
		all = append(all, "wait_for: has no effect, as manual runs do not wait; to run as soon as the jobs are done, write schedule: @daily")
	}
	if j.FinishBy != "" && (j.Notify.On == NotifyNever || j.Notify.When != 0 && j.Notify.When&NewsLate == 0) {
		all = append(all, "finish_by: nobody is notified if the job is late; add late to notify.when")
	}
	return slices.Concat(all, j.warnOwner(), j.warnSecondShell(), j.OptionWarnings(), j.Notify.Warnings())
}

func (j Job) checkTexts(ClusterConfig) error {
	if err := checkName("job name", j.Name); err != nil {
		return err
	}
	size := 0
	for _, t := range j.texts() {
		if size += len(t.text); size > maxJobBytes {
			return Invalidf("%s: too long: a job's text fields may total at most %d bytes", t.name(), maxJobBytes)
		}
		if !utf8.ValidString(t.text) {
			return checkUTF8(t.name(), t.text)
		}
	}
	return nil
}

func (j Job) checkSchedule(cfg ClusterConfig) error {
	if j.Schedule == "" && len(j.Needs)+len(j.Params)+len(j.Triggers) == 0 {
		return Invalidf(`schedule: missing: expected a schedule such as "0 30 2 * * *", @every 90s or @manually, or the field needs`)
	}
	if _, err := LoadZone(j.Timezone); err != nil {
		return Invalidf("timezone: %v", err)
	}
	if err := j.checkSpan(); err != nil {
		return err
	}
	switch {
	case j.DST.Gap > GapSkip:
		return Invalidf("dst.gap %d: expected shift or skip", uint8(j.DST.Gap))
	case j.DST.Repeat > RepeatBoth:
		return Invalidf("dst.repeat %d: expected first, last or both", uint8(j.DST.Repeat))
	}
	if err := cmp.Or(j.Days.check(), forDateNames.check(j.ForDate)); err != nil {
		return err
	}
	if j.Schedule == "" && !j.Days.IsZero() {
		return Invalidf("days: requires a schedule; a job with only needs runs on the days of the jobs it needs")
	}
	_, err := j.draftSchedule(cfg)
	return err
}

// checkSpan checks StartsAt and ExpiresAt. Nothing is due from the year 2200 on, so nothing can
// start then. Some use the year 9999, the last in RFC 3339, for "never".
func (j Job) checkSpan() error {
	if err := cmp.Or(checkInstant("starts_at", j.StartsAt, 2200), checkInstant("expires_at", j.ExpiresAt, 10_000)); err != nil {
		return err
	}
	if !j.ExpiresAt.IsZero() && !j.ExpiresAt.After(j.StartsAt) {
		return Invalidf("expires_at %s: must be after starts_at, %s", rfc3339(j.ExpiresAt), rfc3339(j.StartsAt))
	}
	return nil
}

func (j Job) checkCompat(ClusterConfig) error { return compatNames.check(j.Compat) }

func (j Job) checkTags(ClusterConfig) error {
	if len(j.Tags) > maxTags {
		return Invalidf("tags: %d entries: must be at most %d", len(j.Tags), maxTags)
	}
	for _, key := range slices.Sorted(maps.Keys(j.Tags)) {
		_, n, err := splitTag(j.Tags[key])
		if err != nil {
			return Invalidf("tags[%s] %v", quoted(key), err)
		}
		if n > 0 && j.Targets == TargetsAll {
			return Invalidf("tags[%s] %s: a count of %d conflicts with targets all; remove one of them", quoted(key), quoted(j.Tags[key]), n)
		}
	}
	return targetsNames.check(j.Targets)
}

func (j Job) checkOverlap(ClusterConfig) error {
	if err := cmp.Or(overlapNames.check(j.Overlap), queueKeepNames.check(j.QueueKeep)); err != nil {
		return err
	}
	switch {
	case j.Overlap != OverlapQueue && j.QueueLimit != 0:
		return Invalidf("queue_limit %d: requires overlap queue, not %s", j.QueueLimit, j.Overlap)
	case j.Overlap != OverlapQueue && j.QueueKeep != QueueKeepFirst:
		return Invalidf("queue_keep %s: requires overlap queue, not %s", j.QueueKeep, j.Overlap)
	case j.Overlap != OverlapAllow && j.MaxParallel != 0:
		return Invalidf("max_parallel %d: requires overlap allow, not %s", j.MaxParallel, j.Overlap)
	case j.Overlap == OverlapReplace && j.OnLost == OnLostWait:
		return Invalidf("overlap replace: conflicts with on_lost wait, as a silent member would block every newer execution; use on_lost retry or fail")
	}
	if j.Priority < -maxPriority || j.Priority > maxPriority {
		return Invalidf("priority %d: expected -%d to %d", j.Priority, maxPriority, maxPriority)
	}
	return cmp.Or(checkCount("queue_limit", j.QueueLimit, maxQueueLimit), checkCount("max_parallel", j.MaxParallel, math.MaxInt))
}

func (j Job) checkMisfire(ClusterConfig) error {
	return cmp.Or(
		misfireNames.check(j.Misfire),
		checkDuration("misfire_window", j.MisfireWindow),
		checkCount("misfire_max", j.MisfireMax, maxMisfireMax),
	)
}

func (j Job) checkRetry(ClusterConfig) error {
	b := j.Retry.Backoff
	err := cmp.Or(
		checkCount("retry.max", j.Retry.Max, maxRetries),
		checkDuration("retry.backoff.initial", b.Initial),
		checkDuration("retry.backoff.max", b.Max),
		checkCount("pause_after", j.PauseAfter, maxRetries),
		retryOnNames.check(j.Retry.On),
		retryNodeNames.check(j.Retry.Node),
	)
	switch {
	case err != nil:
		return err
	case b.Factor < 1000:
		return Invalidf("retry.backoff.factor of %d thousandths: must be at least 1000", b.Factor)
	case b.Max < b.Initial:
		return Invalidf("retry.backoff.max %s: must be at least retry.backoff.initial, %s", b.Max, b.Initial)
	case b.Jitter > 1000:
		return Invalidf("retry.backoff.jitter of %d thousandths: must be at most 1000", b.Jitter)
	}
	return nil
}

func (j Job) checkLimits(cfg ClusterConfig) error {
	err := cmp.Or(
		checkDuration("timeout", j.Timeout),
		checkDuration("kill_grace", j.KillGrace),
		checkDuration("start_deadline", j.StartDeadline),
		checkDuration("deadline", j.Deadline),
	)
	if err != nil {
		return err
	}
	if j.KillGrace > cfg.LostAfter-killGraceReserve {
		return Invalidf("kill_grace %s: must be at least %s shorter than the cluster's lost_after, %s", j.KillGrace, killGraceReserve, cfg.LostAfter)
	}
	return nil
}

func (j Job) checkOnLost(ClusterConfig) error {
	return cmp.Or(onLostNames.check(j.OnLost), deliveryNames.check(j.Delivery))
}

func (j Job) checkNeeds(ClusterConfig) error {
	return cmp.Or(j.checkOthers("needs", j.Needs), joinNames.check(j.Join))
}

func (j Job) checkWaitFor(ClusterConfig) error { return j.checkOthers("wait_for", j.WaitFor) }

// checkOthers checks a list of jobs that j runs after.
func (j Job) checkOthers(field string, needs []Need) error {
	if len(needs) > maxNeeds {
		return Invalidf("%s: %d entries: must be at most %d", field, len(needs), maxNeeds)
	}
	seen := map[string]bool{}
	for _, need := range needs {
		on := enum[NeedOn]{kind: field + ".on", texts: needOnNames.texts}
		if err := cmp.Or(checkName(field, need.Job), on.check(need.On)); err != nil {
			return err
		}
		switch {
		case need.Job == j.Name:
			return Invalidf("%s %q: a job cannot run after itself", field, need.Job)
		case seen[need.Job]:
			return Invalidf("%s %q: listed twice", field, need.Job)
		}
		seen[need.Job] = true
	}
	return nil
}

func (j Job) checkFinishBy(ClusterConfig) error {
	if j.FinishBy == "" {
		return nil
	}
	if _, err := ParseTimeOfDay(j.FinishBy); err != nil {
		return Invalidf("finish_by %v", err)
	}
	return nil
}

func (j Job) checkExecutor(ClusterConfig) error {
	if j.Executor == "" {
		return Invalidf("executor: missing: expected an executor such as %s or %s", ExecutorShell, ExecutorHTTP)
	}
	if j.History == NoHistory {
		return nil
	}
	return checkCount("history", j.History, maxHistory)
}

// Job names appear in paths, keys, file names, tables and logs. They may use any script, but
// have only one spelling: names that look the same are the same.

// maxNameBytes fits a key, a path segment and a table row. It allows 128 ASCII letters, 64
// Greek or Cyrillic ones, and 42 of most others.
const maxNameBytes = 128

const nameForm = "letters, digits, '_', '-' and '.'"

// checkName rejects invalid job names. Names made only of dots would be lost when paths are
// normalized.
func checkName(field, name string) error {
	switch {
	case name == "":
		return Invalidf("%s: missing: expected 1 to %d %s", field, maxNameBytes, nameForm)
	case len(name) > maxNameBytes:
		return Invalidf("%s %s of %d bytes: must be at most %d", field, quoted(name), len(name), maxNameBytes)
	case name == "." || name == "..":
		return Invalidf("%s %q: is a directory name in paths; add a letter or a digit", field, name)
	}
	before := ' '
	for i, r := range name {
		if !nameRune(r, before) {
			return Invalidf("%s %s: %s at byte %d is not allowed; use %s", field, quoted(name), character(name[i:]), i, nameForm)
		}
		before = r
	}
	if plain := plainName(name); plain != name {
		return Invalidf("%s %s: contains look-alike characters; write %s", field, quoted(name), quoted(plain))
	}
	return nil
}

func nameByte(b byte) bool {
	return 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' || '0' <= b && b <= '9' || b == '_' || b == '-' || b == '.'
}

// nameRune accepts letters and digits of any script, and combining marks after a letter. Blank
// letters are rejected.
func nameRune(r, before rune) bool {
	switch {
	case r < utf8.RuneSelf:
		return nameByte(byte(r))
	case unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector):
		return false
	case unicode.IsMark(r):
		return unicode.IsLetter(before) || unicode.IsMark(before)
	}
	return unicode.IsLetter(r) || unicode.IsDigit(r)
}

// plainName returns the accepted spelling of a name: é as one character, and full-width or
// mathematical letters and ligatures as ASCII.
func plainName(name string) string {
	var plain strings.Builder
	for _, r := range name {
		if ascii := norm.NFKC.String(string(r)); r >= utf8.RuneSelf && isASCII(ascii) {
			plain.WriteString(ascii)
		} else {
			plain.WriteRune(r)
		}
	}
	return norm.NFC.String(plain.String())
}

func isASCII(text string) bool {
	return strings.IndexFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) < 0
}

// lookAlikes are letters that look the same in three scripts.
const lookAlikes = "aceijopsxyABCEHIJKMNOPSTXYZ" + "асеіјорѕхуАВСЕНІЈКМОРЅТХУ" + "ονΑΒΕΖΗΙΚΜΝΟΡΤΥΧ"

var likeScripts = []struct {
	name    string
	letters *unicode.RangeTable
}{{"Greek", unicode.Greek}, {"Cyrillic", unicode.Cyrillic}, {"Latin", unicode.Latin}}

// warnName warns of a word that mixes scripts that look alike: backup with a Cyrillic а is not
// the job backup.
func warnName(name string) string {
	for _, word := range strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) }) {
		scripts, disguised, fewest := 0, "", len(word)
		for _, script := range likeScripts {
			letters, alike := 0, true
			for _, r := range word {
				if unicode.Is(script.letters, r) {
					letters++
					alike = alike && strings.ContainsRune(lookAlikes, r)
				}
			}
			if letters > 0 {
				scripts++
			}
			if letters > 0 && letters < fewest && alike {
				disguised, fewest = script.name, letters
			}
		}
		if scripts > 1 && disguised != "" {
			return "name: " + quoted(word) + " mixes scripts: some of its letters are " + disguised + " look-alikes"
		}
	}
	return ""
}

// MaxOwners is the maximum number of addresses in an owner_email. More belong in a mailing list.
const MaxOwners = 10

// mailWord is a part of an address between dots.
const mailWord = `[^\s@<>()"\\:.]+`

var (
	// mailAddress matches an address, or a mailbox without a domain. A name that starts with #
	// is more likely a chat channel.
	mailAddress = regexp.MustCompile(`^(?:` + mailWord + `(?:\.` + mailWord + `)*@` + mailWord + `(?:\.` + mailWord + `)*|[\pL\pN_][\pL\pN_.+-]*)$`)
	mailNamed   = regexp.MustCompile(`^([^<>]*)<\s*([^<>]*?)\s*>$`)
	mailQuoted  = regexp.MustCompile(`"[^"]*"\s*<`)
)

// MailAddresses returns the addresses in an owner_email. Commas, semicolons, line breaks or
// spaces separate them, and each may follow a name, as in Ann Lee <ann@example.com>. A single
// word without an @ is a mailbox at the mail server. There are at most MaxOwners. An error has
// code Invalid and says what would be accepted.
func MailAddresses(text string) (all []string, err error) {
	for item := range strings.FieldsFuncSeq(mailQuoted.ReplaceAllString(text, "<"), func(r rune) bool { return strings.ContainsRune(",;\r\n", r) }) {
		item = strings.TrimSpace(item)
		addresses := strings.Fields(item)
		if named := mailNamed.FindStringSubmatch(item); named != nil && (!strings.Contains(named[1], "@") || strings.TrimSpace(named[1]) == named[2]) {
			addresses = named[2:]
		}
		for _, address := range addresses {
			address = strings.TrimPrefix(address, "mailto:")
			if len(address) > 1 && strings.ContainsAny(address[:1], `"'`) && address[0] == address[len(address)-1] {
				address = address[1 : len(address)-1]
			}
			if !mailAddress.MatchString(address) || len(addresses) > 1 && !strings.Contains(address, "@") {
				return nil, Invalidf("%s: expected email addresses such as ops@example.com, separated by commas", quoted(item))
			}
			all = append(all, address)
		}
	}
	if len(all) > MaxOwners {
		return nil, Invalidf("has %d addresses: expected at most %d", len(all), MaxOwners)
	}
	return all, nil
}

// checkOwner accepts any text from jobs with Dkron's rules: see warnOwner.
func (j Job) checkOwner(cfg ClusterConfig) error {
	if _, err := MailAddresses(j.OwnerEmail); err != nil && !j.asDkron(cfg) {
		return Invalidf("owner_email %v", err)
	}
	return nil
}

// warnOwner warns of an owner_email that was accepted although it is invalid.
func (j Job) warnOwner() []string {
	if _, err := MailAddresses(j.OwnerEmail); err != nil {
		return []string{"owner_email " + err.Error() + "; no mail is sent"}
	}
	return nil
}

// Validation gets stricter between releases. A value that a stored job already has must not
// block edits of its other fields.

// ValidateEdit is Validate for a job that replaces stored, which is zero if there is none. It
// accepts an invalid owner_email or webhook that is unchanged.
func (j Job) ValidateEdit(stored Job, cfg ClusterConfig) error {
	if err := j.Validate(cfg); err == nil || j.checkTexts(cfg) != nil {
		return err
	}
	if j.OwnerEmail == stored.OwnerEmail {
		j.OwnerEmail = ""
	}
	if j.Notify.Before.equal(stored.Notify.Before) {
		j.Notify.Before = Webhook{}
	}
	if j.Notify.After.equal(stored.Notify.After) {
		j.Notify.After = Webhook{}
	}
	return j.Validate(cfg)
}

func (h Webhook) equal(other Webhook) bool {
	return h.URL == other.URL && h.Payload == other.Payload && maps.Equal(h.Headers, other.Headers)
}

// CheckOptionsOfEdit is CheckOptions for a job that replaces stored. It accepts the errors that
// stored has too.
func (j Job) CheckOptionsOfEdit(stored Job) error {
	had := stored.OptionProblems()
	for err := range j.optionProblems() {
		if !slices.ContainsFunc(had, func(old error) bool { return old.Error() == err.Error() }) {
			return err
		}
	}
	return nil
}
