// Package orrery is the scheduler's domain model: jobs, schedules, executions and attempts, and
// the decisions that depend only on them. Start with [Job], [ParseSchedule] and [Decide].
//
// Everything here is a value or a pure function. Functions that depend on the time take it as
// an argument. The domain opens no files, reads no clock and starts no goroutines, so it can be
// used and tested without a cluster.
//
// Each name stands for one in a package below internal, which has its fields, methods and full
// contract: follow the link, or run for example
//
//	go doc github.com/orrery-scheduler/orrery/internal/job.Job
package orrery

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Errors, and suggestions for misspelt names.

// Code classifies an error by what the caller can do about it. See [check.Code].
type Code = check.Code

// The values of [Code].
const (
	Invalid     = check.Invalid
	NotFound    = check.NotFound
	Forbidden   = check.Forbidden
	Conflict    = check.Conflict
	Unavailable = check.Unavailable
	Unknown     = check.Unknown
	Internal    = check.Internal
)

// Error is the one error type that crosses package boundaries. See [check.Error].
type Error = check.Error

// Errorf returns an Error with the given code. See [check.Errorf].
func Errorf(code Code, format string, args ...any) *Error { return check.Errorf(code, format, args...) }

// Invalidf returns an Error with code Invalid. See [check.Invalidf].
func Invalidf(format string, args ...any) *Error { return check.Invalidf(format, args...) }

// CodeOf returns the code of the first Error in err's chain: "" for nil, Internal if there is none. See
// [check.CodeOf].
func CodeOf(err error) Code { return check.CodeOf(err) }

// Nearest returns the known name with the smallest [TypoDistance] to name, or "" if none is close. See
// [check.Nearest].
func Nearest(name string, known []string) string { return check.Nearest(name, known) }

// EditDistance returns the Levenshtein distance: the number of bytes to insert, delete or replace to turn a into b.
// See [check.EditDistance].
func EditDistance(a, b string) int { return check.EditDistance(a, b) }

// TypoDistance is like [EditDistance], but counts a swap of two adjacent bytes as one edit. See
// [check.TypoDistance].
func TypoDistance(a, b string) int { return check.TypoDistance(a, b) }

// Knobs and probes, for simulations.

// Knob names a rule that a simulation breaks on purpose, to check that a promise detects it. See [instrument.Knob].
type Knob = instrument.Knob

// Knobs are the knobs of one package. See [instrument.Knobs].
type Knobs = instrument.Knobs

// Probe names a rare event in a component. See [instrument.Probe].
type Probe = instrument.Probe

// Probes are the probes of one package. See [instrument.Probes].
type Probes = instrument.Probes

// Executions and attempts.

// ExecutionID identifies an execution. See [execution.ID].
type ExecutionID = execution.ID

// AttemptID identifies one attempt of an execution on one of its slots. See [execution.AttemptID].
type AttemptID = execution.AttemptID

// Fence invalidates messages from former holders of a slot. See [execution.Fence].
type Fence = execution.Fence

// CauseKind says why an execution exists. See [execution.CauseKind].
type CauseKind = execution.CauseKind

// The values of [CauseKind].
const (
	CauseScheduled = execution.CauseScheduled
	CauseCatchUp   = execution.CauseCatchUp
	CauseManual    = execution.CauseManual
	CauseChain     = execution.CauseChain
	CauseBackfill  = execution.CauseBackfill
	CauseBoot      = execution.CauseBoot
	CauseBooking   = execution.CauseBooking
	CauseRepair    = execution.CauseRepair
	CausePing      = execution.CausePing
)

// Outcome is how an execution, or one of its slots, ended. See [execution.Outcome].
type Outcome = execution.Outcome

// The values of [Outcome].
const (
	OutcomeNone      = execution.OutcomeNone
	OutcomeSucceeded = execution.OutcomeSucceeded
	OutcomeFailed    = execution.OutcomeFailed
	OutcomeLost      = execution.OutcomeLost
	OutcomeCancelled = execution.OutcomeCancelled
	OutcomeSkipped   = execution.OutcomeSkipped
)

// State is the state of an execution. See [execution.State].
type State = execution.State

// The values of [State].
const (
	StateQueued     = execution.StateQueued
	StateRunning    = execution.StateRunning
	StateBackoff    = execution.StateBackoff
	StateCancelling = execution.StateCancelling
	StateClosed     = execution.StateClosed
)

// Reason says why something ended or was not done. See [execution.Reason].
type Reason = execution.Reason

// The values of [Reason].
const (
	ReasonNone          = execution.ReasonNone
	ReasonExit          = execution.ReasonExit
	ReasonTimeout       = execution.ReasonTimeout
	ReasonDeadline      = execution.ReasonDeadline
	ReasonStartDeadline = execution.ReasonStartDeadline
	ReasonUser          = execution.ReasonUser
	ReasonReplaced      = execution.ReasonReplaced
	ReasonOverlap       = execution.ReasonOverlap
	ReasonQueueFull     = execution.ReasonQueueFull
	ReasonMisfire       = execution.ReasonMisfire
	ReasonPaused        = execution.ReasonPaused
	ReasonDisabled      = execution.ReasonDisabled
	ReasonEarly         = execution.ReasonEarly
	ReasonDeleted       = execution.ReasonDeleted
	ReasonCutOff        = execution.ReasonCutOff
	ReasonSilent        = execution.ReasonSilent
	ReasonRestarted     = execution.ReasonRestarted
	ReasonRefused       = execution.ReasonRefused
	ReasonShutdown      = execution.ReasonShutdown
	ReasonStartFailed   = execution.ReasonStartFailed
	ReasonOver          = execution.ReasonOver
	ReasonRestored      = execution.ReasonRestored
	ReasonUnmet         = execution.ReasonUnmet
	ReasonParameters    = execution.ReasonParameters
	ReasonResults       = execution.ReasonResults
	ReasonNoPing        = execution.ReasonNoPing
	ReasonElsewhere     = execution.ReasonElsewhere
	ReasonPiledUp       = execution.ReasonPiledUp
	ReasonResumed       = execution.ReasonResumed
	ReasonIncomplete    = execution.ReasonIncomplete
	ReasonRejected      = execution.ReasonRejected
	ReasonUnapproved    = execution.ReasonUnapproved
	ReasonUnplaced      = execution.ReasonUnplaced
)

// Reasons lists all reasons except ReasonNone. See [execution.Reasons].
var Reasons = execution.Reasons

// Result is how an attempt ended, as reported by its member. See [execution.Result].
type Result = execution.Result

// Handed is what only the jobs after an attempt get. See [execution.Handed].
type Handed = execution.Handed

// Cost is what the processes of one or more attempts have used. See [execution.Cost].
type Cost = execution.Cost

// MaxOutputTail is how many bytes of output a record keeps: enough for the error message, and small enough for a
// hundred thousand records in memory. See [execution.MaxOutputTail].
const MaxOutputTail = execution.MaxOutputTail

// MaxChainOutput is how many bytes of a parent's output its children receive. See [execution.MaxChainOutput].
const MaxChainOutput = execution.MaxChainOutput

// Schedules, time zones and calendars.

// DST says what happens to a fixed time when the clocks in its zone change. See [schedule.DST].
type DST = schedule.DST

// GapRule says what happens to a fixed local time that the clock skips. See [schedule.GapRule].
type GapRule = schedule.GapRule

// The values of [GapRule].
const (
	GapShift = schedule.GapShift
	GapSkip  = schedule.GapSkip
)

// RepeatRule says what happens to a fixed local time that the clock shows more than once. See [schedule.RepeatRule].
type RepeatRule = schedule.RepeatRule

// The values of [RepeatRule].
const (
	RepeatFirst = schedule.RepeatFirst
	RepeatLast  = schedule.RepeatLast
	RepeatBoth  = schedule.RepeatBoth
)

// ParseGapRule parses shift or skip; "" is the default, shift. See [schedule.ParseGapRule].
func ParseGapRule(word string) (GapRule, error) { return schedule.ParseGapRule(word) }

// ParseRepeatRule parses first, last or both; "" is the default, first. See [schedule.ParseRepeatRule].
func ParseRepeatRule(word string) (RepeatRule, error) { return schedule.ParseRepeatRule(word) }

// ScheduleSpec is everything that determines a schedule: equal specs have equal due times on every member, at any
// time. See [schedule.Spec].
type ScheduleSpec = schedule.Spec

// Schedule computes a job's due times. See [schedule.Schedule].
type Schedule = schedule.Schedule

// Touched says how a clock change affected a due time. See [schedule.Touched].
type Touched = schedule.Touched

// The values of [Touched].
const (
	Untouched = schedule.Untouched
	Shifted   = schedule.Shifted
	Repeated  = schedule.Repeated
)

// Occurrence is a due time, with the effect of a clock change if any. See [schedule.Occurrence].
type Occurrence = schedule.Occurrence

// MaxCalendars is the maximum number of calendars in a cluster. See [schedule.MaxCalendars].
const MaxCalendars = schedule.MaxCalendars

// Calendar is a named set of dates. See [schedule.Calendar].
type Calendar = schedule.Calendar

// Calendars is an immutable set of calendars. See [schedule.Calendars].
type Calendars = schedule.Calendars

// NewCalendars returns the set of the given calendars, which should be valid: invalid entries hold no dates. See
// [schedule.NewCalendars].
func NewCalendars(all ...Calendar) *Calendars { return schedule.NewCalendars(all...) }

// MergeCalendars returns the union of sets, without parsing them again. See [schedule.MergeCalendars].
func MergeCalendars(all ...*Calendars) *Calendars { return schedule.MergeCalendars(all...) }

// Compat selects whose rules a job follows where schedulers differ. See [schedule.Compat].
type Compat = schedule.Compat

// The values of [Compat].
const (
	CompatDefault = schedule.CompatDefault
	CompatNone    = schedule.CompatNone
	CompatDkron   = schedule.CompatDkron
)

// Date is a day without a zone. See [schedule.Date].
type Date = schedule.Date

// NewDate returns the date of a day of a month. See [schedule.NewDate].
func NewDate(year int, month time.Month, day int) Date { return schedule.NewDate(year, month, day) }

// DateOf returns the date that clocks in a zone show at t. See [schedule.DateOf].
func DateOf(t time.Time, zone *time.Location) Date { return schedule.DateOf(t, zone) }

// ParseDate parses a date such as 2027-05-06, in the years 1970 to 2199. See [schedule.ParseDate].
func ParseDate(text string) (Date, error) { return schedule.ParseDate(text) }

// ParseTimeOfDay parses 07:00 or 07:00:30 into what a clock shows beyond 00:00. See [schedule.ParseTimeOfDay].
func ParseTimeOfDay(text string) (time.Duration, error) { return schedule.ParseTimeOfDay(text) }

// ForDate says which date a run is for, seen from the day on which it is due. See [schedule.ForDate].
type ForDate = schedule.ForDate

// The values of [ForDate].
const (
	ForSame     = schedule.ForSame
	ForPrevious = schedule.ForPrevious
	ForNext     = schedule.ForNext
)

// Rules names the release whose rules give a definition its meaning. See [schedule.Rules].
type Rules = schedule.Rules

// FormerRules keeps a schedule's earlier months under earlier rules. See [schedule.FormerRules].
type FormerRules = schedule.FormerRules

// Days limits a schedule to some dates. See [schedule.Days].
type Days = schedule.Days

// Instead says what happens to the due times of a day that is not open. See [schedule.Instead].
type Instead = schedule.Instead

// The values of [Instead].
const (
	InsteadSkip     = schedule.InsteadSkip
	InsteadNext     = schedule.InsteadNext
	InsteadPrevious = schedule.InsteadPrevious
)

// Misfire says what happens to due times that passed while the scheduler could not fire. See [schedule.Misfire].
type Misfire = schedule.Misfire

// The values of [Misfire].
const (
	MisfireOnce = schedule.MisfireOnce
	MisfireSkip = schedule.MisfireSkip
	MisfireAll  = schedule.MisfireAll
)

// MaxFires is the maximum number of due times that one Decision fires, and that one log entry holds. See
// [schedule.MaxFires].
const MaxFires = schedule.MaxFires

// MisfirePolicy says what happens to due times that passed while the scheduler could not fire. See
// [schedule.MisfirePolicy].
type MisfirePolicy = schedule.MisfirePolicy

// Span is a run of due times that were not fired, for one reason. See [schedule.Span].
type Span = schedule.Span

// FireTime is a due time to fire. See [schedule.FireTime].
type FireTime = schedule.FireTime

// Decision says what happens to a job's due times from Due on. See [schedule.Decision].
type Decision = schedule.Decision

// Decide decides the due times of s from head, the first undecided one, up to now. See [schedule.Decide].
func Decide(s *Schedule, p MisfirePolicy, head, now time.Time) Decision {
	return schedule.Decide(s, p, head, now)
}

// Settle skips all due times of s from head to now, for the given reason. See [schedule.Settle].
func Settle(s *Schedule, head, now time.Time, reason Reason) Decision {
	return schedule.Settle(s, head, now, reason)
}

// NoTime stands for an explicit 0 in a field where zero means the default. See [schedule.NoTime].
const NoTime = schedule.NoTime

// ParseDuration parses a duration such as 90s, 1h30m, 5 min, 1.5 hours, 2d or PT5M. See [schedule.ParseDuration].
func ParseDuration(text string) (time.Duration, error) { return schedule.ParseDuration(text) }

// DueMinute is a minute that contains due times. See [schedule.DueMinute].
type DueMinute = schedule.DueMinute

// ParseSchedule reads a schedule. See [schedule.Parse].
func ParseSchedule(spec ScheduleSpec) (*Schedule, error) { return schedule.Parse(spec) }

// Exclusion says why a day that a schedule names has none of its due times. See [schedule.Exclusion].
type Exclusion = schedule.Exclusion

// MistakeAt returns the byte offset of the error in a schedule that ParseSchedule rejects: the start of an invalid
// value or descriptor. See [schedule.MistakeAt].
func MistakeAt(spec ScheduleSpec) (at int, known bool) { return schedule.MistakeAt(spec) }

// UseZones replaces the embedded time zone data with another release. See [schedule.UseZones].
func UseZones(archive string) error { return schedule.UseZones(archive) }

// ZoneRelease returns the release of the time zone data in use, such as 2026f. See [schedule.ZoneRelease].
func ZoneRelease() string { return schedule.ZoneRelease() }

// LoadZone returns the zone with that IANA name from the database in use; "" is UTC. See [schedule.LoadZone].
func LoadZone(name string) (*time.Location, error) { return schedule.LoadZone(name) }

// Options of executors, processors and triggers.

// OptionSet lists the options of one executor or processor. See [option.Set].
type OptionSet = option.Set

// Option describes one option of an [OptionSet]. See [option.Option].
type Option = option.Option

// ExecutorOptions returns the options of an executor. See [option.OfExecutor].
func ExecutorOptions(name string) (*OptionSet, bool) { return option.OfExecutor(name) }

// IsCall reports whether an executor calls a server instead of running a process, which costs its member almost
// nothing. See [option.IsCall].
func IsCall(executor string) bool { return option.IsCall(executor) }

// ProcessorOptions returns the options of a processor. See [option.OfProcessor].
func ProcessorOptions(name string) (*OptionSet, bool) { return option.OfProcessor(name) }

// ExecutorSets lists the known executors, built-in ones first. See [option.ExecutorSets].
func ExecutorSets() []*OptionSet { return option.ExecutorSets() }

// ProcessorSets is like ExecutorSets, for processors. See [option.ProcessorSets].
func ProcessorSets() []*OptionSet { return option.ProcessorSets() }

// CommandLine summarizes what an executor runs, in one line: its required options and the method of an HTTP request.
// See [option.CommandLine].
func CommandLine(executor string, value func(name string) string) string {
	return option.CommandLine(executor, value)
}

// NeedsShell reports whether a command needs a shell, and returns the first construct that only a shell interprets:
// an operator such as > or |, a variable such as $HOME, a file name pattern, a builtin such as cd. See
// [option.NeedsShell].
func NeedsShell(command string) (operator string, ok bool) { return option.NeedsShell(command) }

// NeedsShellWith is [NeedsShell] for a command that has parameters: it also needs a shell if it uses one of them
// outside single quotes. See [option.NeedsShellWith].
func NeedsShellWith(command string, params []string) (operator string, ok bool) {
	return option.NeedsShellWith(command, params)
}

// OptionValue returns the text of an option that was written as another type in JSON or YAML: a number, boolean,
// list or object. See [option.TextOf].
func OptionValue(name string, value any) (string, error) { return option.TextOf(name, value) }

// ExecutorDocker runs a container with Docker or Podman. See [option.ExecutorDocker].
const ExecutorDocker = option.ExecutorDocker

// ExecutorKubernetes runs each attempt as a pod. See [option.ExecutorKubernetes].
const ExecutorKubernetes = option.ExecutorKubernetes

// ExecutorElsewhere is the executor of a job that something else runs, such as the cron of another machine. See
// [option.ExecutorElsewhere].
const ExecutorElsewhere = option.ExecutorElsewhere

// HashUUID returns the form in which a UUID, in either case, is looked up. See [option.HashUUID].
func HashUUID(uuid string) string { return option.HashUUID(uuid) }

// IsUUID reports whether a text has the form of a UUID, in either case. See [option.IsUUID].
func IsUUID(text string) bool { return option.IsUUID(text) }

// Call is the parsed url of a gRPC job. See [option.Call].
type Call = option.Call

// ParseCall parses host:port/package.Service/Method. See [option.ParseCall].
func ParseCall(text string) (Call, error) { return option.ParseCall(text) }

// StatusName returns the name of a gRPC status, such as NOT_FOUND for 5, or the number if it has none. See
// [option.StatusName].
func StatusName(code int) string { return option.StatusName(code) }

// Pair is a header or an environment variable. See [option.Pair].
type Pair = option.Pair

// OptionKind says how the text of an option is parsed. See [option.Kind].
type OptionKind = option.Kind

// The values of [OptionKind].
const (
	OptionText      = option.KindText
	OptionSwitch    = option.KindSwitch
	OptionShell     = option.KindShell
	OptionDuration  = option.KindDuration
	OptionSize      = option.KindSize
	OptionNumber    = option.KindNumber
	OptionWord      = option.KindWord
	OptionMethod    = option.KindMethod
	OptionURL       = option.KindURL
	OptionCodes     = option.KindCodes
	OptionHeaders   = option.KindHeaders
	OptionVariables = option.KindVariables
	OptionBase64    = option.KindBase64
	OptionRegexp    = option.KindRegexp
	OptionPath      = option.KindPath
	OptionServers   = option.KindServers
	OptionJSON      = option.KindJSON
	OptionCommand   = option.KindCommand
	OptionStatuses  = option.KindStatuses
	OptionArguments = option.KindArguments
	OptionMounts    = option.KindMounts
	OptionDecimal   = option.KindDecimal
)

// ParseSwitch parses the usual words for true and false. See [option.ParseSwitch].
func ParseSwitch(text string) (bool, error) { return option.ParseSwitch(text) }

// DefaultShell runs commands that need a shell but do not name one. See [option.DefaultShell].
const DefaultShell = option.DefaultShell

// Codes are the HTTP or gRPC status codes that count as success. See [option.Codes].
type Codes = option.Codes

// CodeRange is a range of [Codes], with both ends. See [option.CodeRange].
type CodeRange = option.CodeRange

// Redacted replaces text that may be a secret. See [option.Redacted].
const Redacted = option.Redacted

// LooksSecret reports whether a name suggests a secret value. See [option.LooksSecret].
func LooksSecret(name string) bool { return option.LooksSecret(name) }

// RedactOptions returns the options of any executor or processor without anything that looks like a secret. See
// [option.Redact].
func RedactOptions(options map[string]string) map[string]string { return option.Redact(options) }

// RedactNamed returns the value of a header, metadata entry or label as shown to clients that may not see secrets.
// See [option.RedactNamed].
func RedactNamed(name, value string) string { return option.RedactNamed(name, value) }

// RedactURL hides the user, password, query values and token-like path segments of an address. See
// [option.RedactURL].
func RedactURL(address string) string { return option.RedactURL(address) }

// OptionForReaders returns the value of an option of any executor as shown to clients that may not write its job.
// See [option.ForReaders].
func OptionForReaders(name, value string) string { return option.ForReaders(name, value) }

// CheckSecretName checks the name of a secret. See [option.CheckSecretName].
func CheckSecretName(name string) error { return option.CheckSecretName(name) }

// SealedName returns the name under which a parameter's value is sealed. See [option.SealedName].
func SealedName(param string) string { return option.SealedName(param) }

// FillSecrets returns the options of an executor with references replaced by the values of secrets, escaped for
// their context: a header, a variable, an address, JSON, a form. See [option.FillSecrets].
func FillSecrets(executor string, config, secrets map[string]string) (map[string]string, error) {
	return option.FillSecrets(executor, config, secrets)
}

// FillOptions is FillSecrets that also replaces references to the given parameters. See [option.Fill].
func FillOptions(executor string, config, secrets, params map[string]string) (map[string]string, error) {
	return option.Fill(executor, config, secrets, params)
}

// Executors that run a command or call a server.
const (
	ExecutorShell = option.ExecutorShell
	ExecutorHTTP  = option.ExecutorHTTP
	ExecutorGRPC  = option.ExecutorGRPC
)

// Executors that send a message.
const (
	ExecutorNATS     = option.ExecutorNATS
	ExecutorRabbitMQ = option.ExecutorRabbitMQ
	ExecutorKafka    = option.ExecutorKafka
)

// Values of the http option idempotencyKey: each attempt has its own key, or all attempts of an execution on one
// member share one.
const (
	KeyOfAttempt   = option.KeyOfAttempt
	KeyOfExecution = option.KeyOfExecution
)

// Processors that members of this release offer.
const (
	ProcessorLog   = option.ProcessorLog
	ProcessorFiles = option.ProcessorFiles
)

// Processors that send output to a log receiver.
const (
	ProcessorSyslog = option.ProcessorSyslog
	ProcessorFluent = option.ProcessorFluent
)

// SyslogFacilities are the names of the syslog facilities, by number. See [option.SyslogFacilities].
var SyslogFacilities = option.SyslogFacilities

// Kinds of triggers.
const (
	TriggerCall = option.TriggerCall
	TriggerFile = option.TriggerFile
)

// TriggerOptions returns the options of a kind of trigger. See [option.OfTrigger].
func TriggerOptions(kind string) (*OptionSet, bool) { return option.OfTrigger(kind) }

// TriggerSets is like ExecutorSets, for triggers. See [option.TriggerSets].
func TriggerSets() []*OptionSet { return option.TriggerSets() }

// OptionValues reads the options of one attempt. See [option.Values].
type OptionValues = option.Values

// Placement on members.

// Placement says on which members an execution may run, and on how many. See [placement.Placement].
type Placement = placement.Placement

// Targets says how many matching members an execution runs on. See [placement.Targets].
type Targets = placement.Targets

// The values of [Targets].
const (
	TargetsOne = placement.TargetsOne
	TargetsAll = placement.TargetsAll
)

// Candidate is an alive member, as seen by Choose. See [placement.Candidate].
type Candidate = placement.Candidate

// Features is a set of things that work may need of a member's release. See [placement.Features].
type Features = placement.Features

// Confinement is where, and as whom, the scope of a job lets it run. See [placement.Confinement].
type Confinement = placement.Confinement

// Remote is what a remote worker was admitted for. See [placement.Remote].
type Remote = placement.Remote

// MaxRemoteWorkers is how many remote workers a cluster admits.
const MaxRemoteWorkers = placement.MaxRemoteWorkers

// CheckWorkerTags checks the tags of a token for remote workers. See [placement.CheckWorkerTags].
func CheckWorkerTags(tags map[string]string) error { return placement.CheckWorkerTags(tags) }

// CheckMemberName checks the name of a member. See [check.MemberName].
func CheckMemberName(name string) error { return check.MemberName(name) }

// ScopeUsers has the system users of scopes. See [placement.Users].
type ScopeUsers = placement.Users

// Resource is something of which the cluster has only so much: a lock, a pool, licences. See [placement.Resource].
type Resource = placement.Resource

// Resources that every member has.
const (
	ResourceSlots  = placement.ResourceSlots
	ResourceCPU    = placement.ResourceCPU
	ResourceMemory = placement.ResourceMemory
)

// BuiltinResource reports whether name is one of the resources that every member has. See
// [placement.BuiltinResource].
func BuiltinResource(name string) bool { return placement.BuiltinResource(name) }

// MaxResources is the maximum number of resources in a cluster. See [placement.MaxResources].
const MaxResources = placement.MaxResources

// ParseAmount parses a whole number, or a size such as 2GB. See [placement.ParseAmount].
func ParseAmount(text string) (int64, error) { return placement.ParseAmount(text) }

// FormatAmount formats an amount of a resource for ParseAmount. See [placement.FormatAmount].
func FormatAmount(resource string, n int64) string { return placement.FormatAmount(resource, n) }

// Jobs.

// UID distinguishes successive jobs of the same name. See [job.UID].
type UID = job.UID

// Job is a job as its user defined it: what to run, when and where, and how to handle failures. See [job.Job].
type Job = job.Job

// Overlap says what happens to a new execution while an older one of its job is open. See [job.Overlap].
type Overlap = job.Overlap

// The values of [Overlap].
const (
	OverlapAllow   = job.OverlapAllow
	OverlapSkip    = job.OverlapSkip
	OverlapQueue   = job.OverlapQueue
	OverlapReplace = job.OverlapReplace
)

// QueueKeep says which execution is skipped when a queue is full. See [job.QueueKeep].
type QueueKeep = job.QueueKeep

// The values of [QueueKeep].
const (
	QueueKeepFirst  = job.QueueKeepFirst
	QueueKeepLatest = job.QueueKeepLatest
)

// OnLost says what happens to an attempt whose member was silent for too long. See [job.OnLost].
type OnLost = job.OnLost

// The values of [OnLost].
const (
	OnLostRetry = job.OnLostRetry
	OnLostFail  = job.OnLostFail
	OnLostWait  = job.OnLostWait
)

// Delivery says what to risk when it is unknown whether a job ran: to skip a run, or to run twice. See
// [job.Delivery].
type Delivery = job.Delivery

// The values of [Delivery].
const (
	DeliveryDefault     = job.DeliveryDefault
	DeliveryExclusive   = job.DeliveryExclusive
	DeliveryAtLeastOnce = job.DeliveryAtLeastOnce
)

// NoHistory is the History of a job that keeps no closed execution except its latest failure. See [job.NoHistory].
const NoHistory = job.NoHistory

// ScopeKey is the key of Metadata that holds the scope of a job. See [job.ScopeKey].
const ScopeKey = job.ScopeKey

// News is a set of alert events: the problems of a job, and its recovery. See [job.News].
type News = job.News

// The values of [News].
const (
	NewsFailure  = job.NewsFailure
	NewsRecovery = job.NewsRecovery
	NewsMissed   = job.NewsMissed
	NewsSlow     = job.NewsSlow
	NewsLate     = job.NewsLate
	NewsAll      = job.NewsAll
)

// ParseNews parses event names such as failure. See [job.ParseNews].
func ParseNews(names []string) (all News, err error) { return job.ParseNews(names) }

// Occasion is a reportable event of an execution: that it ended, did not start, or takes too long. See
// [job.Occasion].
type Occasion = job.Occasion

// Audience says which of the members' own receivers are notified. See [job.Audience].
type Audience = job.Audience

// The values of [Audience].
const (
	AudienceAll      = job.AudienceAll
	AudienceRegular  = job.AudienceRegular
	AudienceWatchers = job.AudienceWatchers
	AudienceNone     = job.AudienceNone
)

// ClusterConfig holds the settings that all members must share. See [job.ClusterConfig].
type ClusterConfig = job.ClusterConfig

// LeaseMargin is the time that a cut-off member keeps in reserve on top of its kill grace, so its process is gone
// before the leader may start another. See [job.LeaseMargin].
const LeaseMargin = job.LeaseMargin

// Progress is how far a job has come on one date. See [job.Progress].
type Progress = job.Progress

// Outlook says whether a job can still end by a promised time. See [job.Outlook].
type Outlook = job.Outlook

// Step is a job of a chain, with the latest start that keeps the promise. See [job.Step].
type Step = job.Step

// Forecast judges the promise that the job last succeeds by a given time. See [job.Forecast].
func Forecast(last string, by, now time.Time, progress func(job string) Progress) Outlook {
	return job.Forecast(last, by, now, progress)
}

// LegacyChange is an option whose meaning depends on [Job.Legacy]. See [job.LegacyChange].
type LegacyChange = job.LegacyChange

// Join says when a job with several Needs runs. See [job.Join].
type Join = job.Join

// The values of [Join].
const (
	JoinAll = job.JoinAll
	JoinAny = job.JoinAny
)

// Need makes a job run after Job has ended with an outcome that matches On. See [job.Need].
type Need = job.Need

// NeedOn selects the outcomes that start a dependent job. See [job.NeedOn].
type NeedOn = job.NeedOn

// The values of [NeedOn].
const (
	NeedSuccess = job.NeedSuccess
	NeedFailure = job.NeedFailure
	NeedLost    = job.NeedLost
	NeedAlways  = job.NeedAlways

	NeedFailureOrLoss = job.NeedFailureOrLoss
)

// CheckJobName checks the name of a job. See [job.CheckName].
func CheckJobName(name string) error { return job.CheckName(name) }

// DueTimesFollowName reports whether a job would be due at other times under another
// name. See [job.DueTimesFollowName].
func DueTimesFollowName(j Job) bool { return job.DueTimesFollowName(j) }

// RenameInPaths returns the From of a job's parameters after a needed job is renamed. See [job.RenameInPaths].
func RenameInPaths(j Job, from, to string) (paths map[string]string, ambiguous string) {
	return job.RenameInPaths(j, from, to)
}

// FindCycle returns the shortest cycle of needs through name, as a path of job names that begins and ends with name,
// or nil if there is none. See [job.FindCycle].
func FindCycle(name string, needs func(job string) []string) []string {
	return job.FindCycle(name, needs)
}

// HaveCommonRoot reports whether jobs have a common root: a job that each of them is or runs after, directly or
// indirectly. See [job.HaveCommonRoot].
func HaveCommonRoot(jobs []string, needs func(job string) []string) bool {
	return job.HaveCommonRoot(jobs, needs)
}

// Depths returns the length of the longest dependency chain below each job. See [job.Depths].
func Depths(needs map[string][]string) map[string]int { return job.Depths(needs) }

// Notice is the data for a webhook's templates, which are Go templates: its address, header values and payload can
// use {{.JobName}} and the other fields. See [job.Notice].
type Notice = job.Notice

// Notify configures the notifications about a job's executions. See [job.Notify].
type Notify = job.Notify

// Webhook is a request to a receiver. See [job.Webhook].
type Webhook = job.Webhook

// NotifyOn selects the executions that are reported, to the job's own webhooks and to those of the members. See
// [job.NotifyOn].
type NotifyOn = job.NotifyOn

// The values of [NotifyOn].
const (
	NotifyDefault = job.NotifyDefault
	NotifyAlways  = job.NotifyAlways
	NotifyFailure = job.NotifyFailure
	NotifyNever   = job.NotifyNever
)

// ClusterNotify says what the members' own webhooks receive from jobs that do not say otherwise. See
// [job.ClusterNotify].
type ClusterNotify = job.ClusterNotify

// NotifyEnds selects the ends of executions that are reported. See [job.NotifyEnds].
type NotifyEnds = job.NotifyEnds

// The values of [NotifyEnds].
const (
	NotifyEndsNone    = job.NotifyEndsNone
	NotifyEndsFailure = job.NotifyEndsFailure
	NotifyEndsAll     = job.NotifyEndsAll
)

// CheckPayload checks the payload in the given field, as [Webhook.Validate] does. See [job.CheckPayload].
func CheckPayload(field, text string) error { return job.CheckPayload(field, text) }

// MaxOwners is the maximum number of addresses in an owner_email. See [job.MaxOwners].
const MaxOwners = job.MaxOwners

// MailAddresses returns the addresses in an owner_email. See [job.MailAddresses].
func MailAddresses(text string) (all []string, err error) { return job.MailAddresses(text) }

// MaxValues and MaxValueBytes limit the parameters of a run, and likewise its results: they are part of its record
// on every server.
const (
	MaxValues     = job.MaxValues
	MaxValueBytes = job.MaxValueBytes
)

// Params declares the parameters of a job by name. See [job.Params].
type Params = job.Params

// Param declares one parameter. See [job.Param].
type Param = job.Param

// ParamType says which values a parameter accepts. See [job.ParamType].
type ParamType = job.ParamType

// The values of [ParamType].
const (
	ParamText    = job.ParamText
	ParamNumber  = job.ParamNumber
	ParamBoolean = job.ParamBoolean
	ParamDate    = job.ParamDate
)

// Slash says whether the value of a parameter may have a / in the middle of a URL's path. See [job.Slash].
type Slash = job.Slash

// The values of [Slash].
const (
	SlashDefault = job.SlashDefault
	SlashAllow   = job.SlashAllow
	SlashRefuse  = job.SlashRefuse
)

// DateParam is the name under which options refer to the run's date. See [job.DateParam].
const DateParam = job.DateParam

// Given holds the values that were given for a run, by name. See [job.Given].
type Given = job.Given

// Unfit returns values for which [Params.Resolve] returns err. See [job.Unfit].
func Unfit(err error) Given { return job.Unfit(err) }

// Value is the value of a parameter in one run, and where it came from. See [job.Value].
type Value = job.Value

// ValueSource says where a value came from. See [job.ValueSource].
type ValueSource = job.ValueSource

// The values of [ValueSource].
const (
	SourceGiven   = job.SourceGiven
	SourceResult  = job.SourceResult
	SourceRoot    = job.SourceRoot
	SourceDefault = job.SourceDefault
	SourceItem    = job.SourceItem
)

// Values are the values of a run, sorted by name. See [job.Values].
type Values = job.Values

// Parent is an ended run of a needed job. See [job.Parent].
type Parent = job.Parent

// ParseValues parses a JSON object of values by name. See [job.ParseValues].
func ParseValues(body []byte) (map[string]string, error) { return job.ParseValues(body) }

// ResultsVariable names the variable with the path of the file to which a command writes its results. See
// [job.ResultsVariable].
const ResultsVariable = job.ResultsVariable

// MaxKeptBody is the size in bytes up to which the body of a call or a message is kept for a
// retry. See [job.MaxKeptBody].
const MaxKeptBody = job.MaxKeptBody

// HideResults separates the secret parts of results from what may be shown. See [job.HideResults].
func HideResults(
	results map[string]string, secret []string, mask func(text string, more []string) string,
) (shown, hidden map[string]string) {
	return job.HideResults(results, secret, mask)
}

// ParseResults parses the file that [ResultsVariable] names. See [job.ParseResults].
func ParseResults(content []byte) (results map[string]string, err error) {
	return job.ParseResults(content)
}

// CheckResults checks the names, number and size of results. See [job.CheckResults].
func CheckResults(results map[string]string) error { return job.CheckResults(results) }

// MergeResults turns the results of several members into one JSON object for each name, such as {"web1":"80"}.
// See [job.MergeResults].
func MergeResults(byMember map[string]map[string]string) (merged map[string]string, leftOut []string) {
	return job.MergeResults(byMember)
}

// MaxItems and MaxListBytes limit the list of a run.
const (
	MaxItems     = job.MaxItems
	MaxListBytes = job.MaxListBytes
)

// Each makes a run do its work once for each item of a list. See [job.Each].
type Each = job.Each

// KeyedByText reports whether the results of a list's items are named by their texts. See [job.KeyedByText].
func KeyedByText(items []string) bool { return job.KeyedByText(items) }

// TakesList reports whether a job may take its items from the results of a needed job. See [job.TakesList].
func TakesList(j Job, parent string) bool { return job.TakesList(j, parent) }

// TakesResult reports whether a parameter of a job may look into a result of a needed job. See [job.TakesResult].
func TakesResult(j Job, parent, result string) bool { return job.TakesResult(j, parent, result) }

// Parallel says how many items or members of a run are in progress at once. See [job.Parallel].
type Parallel = job.Parallel

// Approval makes each run of a job wait until a person approves it. See [job.Approval].
type Approval = job.Approval

// ApproverRole is the lowest role in the job's scope that may approve. See [job.ApproverRole].
type ApproverRole = job.ApproverRole

// The values of [ApproverRole].
const (
	ApproverRun   = job.ApproverRun
	ApproverWrite = job.ApproverWrite
	ApproverAdmin = job.ApproverAdmin
)

// ParseParallel parses a number or a percentage. See [job.ParseParallel].
func ParseParallel(text string) (Parallel, error) { return job.ParseParallel(text) }

// Retry says how often, when and where a slot is retried. See [job.Retry].
type Retry = job.Retry

// Backoff is the delay between the end of an attempt and the start of the next. See [job.Backoff].
type Backoff = job.Backoff

// RetryOn says which outcomes of an attempt are retried. See [job.RetryOn].
type RetryOn = job.RetryOn

// The values of [RetryOn].
const (
	RetryOnAny     = job.RetryOnAny
	RetryOnFailure = job.RetryOnFailure
	RetryOnLost    = job.RetryOnLost
)

// RetryNode says where the next attempt runs. See [job.RetryNode].
type RetryNode = job.RetryNode

// The values of [RetryNode].
const (
	RetryAny       = job.RetryAny
	RetrySame      = job.RetrySame
	RetryDifferent = job.RetryDifferent
)

// Trigger books runs of a job when something happens outside the cluster. See [job.Trigger].
type Trigger = job.Trigger

// TriggerEdit says what an edit of a job makes of its triggers. See [job.TriggerEdit].
type TriggerEdit = job.TriggerEdit

// EditTriggers pairs the triggers of two versions of a job. See [job.EditTriggers].
func EditTriggers(before, after []Trigger) TriggerEdit { return job.EditTriggers(before, after) }

// Limits of bookings: how long one answers for its key after its run, and the length of a key in bytes.
const (
	BookingKept   = job.BookingKept
	MaxBookingKey = job.MaxBookingKey
)

// CheckBookingKey checks the key of a booking. See [job.CheckBookingKey].
func CheckBookingKey(key string) error { return job.CheckBookingKey(key) }

// FileKey returns the key under which a file is booked. See [job.FileKey].
func FileKey(identity []byte) string { return job.FileKey(identity) }

// IsFileKey reports whether a key is that of a file. See [job.IsFileKey].
func IsFileKey(key string) bool { return job.IsFileKey(key) }

// Pauses.

// Limits of pauses: their number in a cluster, and how long an ended one is kept.
const (
	MaxPauses = pause.MaxPauses
	PauseKept = pause.PauseKept
)

// Pause is a time in which some jobs are not due, or some members get no work. See [pause.Pause].
type Pause = pause.Pause

// Missed says what happens to the due times of a pause when it ends. See [pause.Missed].
type Missed = pause.Missed

// The values of [Missed].
const (
	MissedDefault = pause.MissedDefault
	MissedAll     = pause.MissedAll
	MissedOnce    = pause.MissedOnce
	MissedSkip    = pause.MissedSkip
)

// PauseHolds says what a pause of jobs holds back. See [pause.Holds].
type PauseHolds = pause.Holds

// The values of [PauseHolds].
const (
	HoldsDefault = pause.HoldsDefault
	HoldsAll     = pause.HoldsAll
	HoldsDue     = pause.HoldsDue
)

// Pauses is a list of pauses. See [pause.Pauses].
type Pauses = pause.Pauses

// PausePlan is a pause with its windows. See [pause.Plan].
type PausePlan = pause.Plan

// ParsePause computes the windows of a valid pause. See [pause.Parse].
func ParsePause(p Pause, cfg ClusterConfig) (*PausePlan, error) { return pause.Parse(p, cfg) }

// IsPauseNamed reports whether [FreePauseName] could return a name. See [pause.IsNamed].
func IsPauseNamed(name, usual string) bool { return pause.IsNamed(name, usual) }

// FreePauseName returns a name for a pause that is not taken. See [pause.FreeName].
func FreePauseName(usual string, taken func(name string) bool) string {
	return pause.FreeName(usual, taken)
}

// PauseWindow is a time in which a pause is in force. See [pause.Window].
type PauseWindow = pause.Window

// Scopes and roles.

// Role is what someone may do in a scope. See [access.Role].
type Role = access.Role

// The values of [Role].
const (
	RoleNone  = access.RoleNone
	RolePing  = access.RolePing
	RoleRead  = access.RoleRead
	RoleRun   = access.RoleRun
	RoleWrite = access.RoleWrite
	RoleAdmin = access.RoleAdmin
)

// ParseRole parses the name of a role, such as write. See [access.ParseRole].
func ParseRole(text string) (Role, error) { return access.ParseRole(text) }

// AllScopes is the name of the cluster as a scope. See [access.AllScopes].
const AllScopes = access.AllScopes

// Rights are the roles of a caller, by scope. See [access.Rights].
type Rights = access.Rights

// Limits of scopes and tokens, the group of all people, and the user that stands for any. See [Scope].
const (
	MaxScopes    = access.MaxScopes
	MaxTokens    = access.MaxTokens
	MaxLogins    = access.MaxLogins
	MaxTokenLife = access.MaxTokenLife
	Everyone     = access.Everyone
	AnyUser      = access.AnyUser
)

// Scope defines a team's part of the cluster: where and as whom its jobs run, and who may do what. See
// [access.Scope].
type Scope = access.Scope

// Scopes is the defined scopes of a cluster. See [access.Scopes].
type Scopes = access.Scopes

// NewScopes returns a set of scopes. See [access.NewScopes].
func NewScopes(all []Scope) Scopes { return access.NewScopes(all) }

// Pipeline gives a role in a scope to the runs of a CI system. See [access.Pipeline].
type Pipeline = access.Pipeline

// IDToken is what a CI system says about a run. See [access.IDToken].
type IDToken = access.IDToken

// Quota is something of which a scope may be given only so much. See [access.Quota].
type Quota = access.Quota

// The closed list of quotas. See [Quota].
const (
	QuotaJobs     = access.QuotaJobs
	QuotaRuns     = access.QuotaRuns
	QuotaBookings = access.QuotaBookings
	QuotaTokens   = access.QuotaTokens
)

// Quotas returns all quotas, in the order in which they are shown. See [access.Quotas].
func Quotas() []Quota { return access.Quotas() }

// RunsResource returns the name of the resource that stands for a scope's [QuotaRuns]. See [access.RunsResource].
func RunsResource(scope string) string { return access.RunsResource(scope) }

// ScopeOfRuns is the inverse of [RunsResource]. See [access.ScopeOfRuns].
func ScopeOfRuns(resource string) (scope string, ok bool) { return access.ScopeOfRuns(resource) }

// Share returns how much one team may have of something of which the others leave it an amount. See [access.Share].
func Share(left int64) int64 { return access.Share(left) }

// CheckScopeName checks the name of a scope that is to be defined. See [access.CheckScopeName].
func CheckScopeName(name string) error { return access.CheckScopeName(name) }

// MayUseSecret reports whether the jobs of a scope may use a secret that belongs to another, or to none (""). See
// [access.MayUseSecret].
func MayUseSecret(scope string, definition *Scope, secret, owner string) bool {
	return access.MayUseSecret(scope, definition, secret, owner)
}

// Grant is a role that a person has in a scope, and the entry of its Roles that gives it. See [access.Grant].
type Grant = access.Grant

// FoldGroup returns the form in which groups and email addresses are compared: only addresses ignore case. See
// [access.FoldGroup].
func FoldGroup(group string) string { return access.FoldGroup(group) }

// Person is somebody for whom a provider or a proxy has vouched. See [access.Person].
type Person = access.Person

// GroupPrefix marks an entry of a scope's roles as a group that is named like an address. See [access.GroupPrefix].
const GroupPrefix = access.GroupPrefix

// IsBareAddress reports whether a folded entry of Roles looks like an address, and has neither prefix. See
// [access.IsBareAddress].
func IsBareAddress(entry string) bool { return access.IsBareAddress(entry) }

// UserNameOf returns the user name in an AccountName, or else the whole name. See [access.UserNameOf].
func UserNameOf(name string) string { return access.UserNameOf(name) }

// CheckTokenName checks the name of a token. See [access.CheckTokenName].
func CheckTokenName(name string) error { return access.CheckTokenName(name) }
