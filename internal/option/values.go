package option

import (
	"regexp"
	"strings"
	"time"
)

// Values reads the options of one attempt. Each method returns the value of the named
// option, or its default; Err returns the first error. Reading an option that is not in the
// set, or has another kind, panics.
type Values struct {
	set    *Set
	values map[string]string
	err    error
}

// Read returns a reader of values. Options that are not in the set are ignored: old jobs may
// have them.
func (s *Set) Read(values map[string]string) *Values {
	return &Values{set: s, values: s.current(values)}
}

// Err returns the first error: an option that could not be parsed, or a required one that is
// missing. Options that were not read are not checked.
func (v *Values) Err() error { return v.err }

// Has reports whether an option has a value that is not empty.
func (v *Values) Has(name string) bool {
	v.option(name)
	return v.values[name] != ""
}

func (v *Values) option(name string) *Option {
	o := v.set.option(name)
	if o == nil {
		panic("option: " + v.set.Name + " has no option " + name)
	}
	return o
}

// Text returns the value as written, for an option of any kind.
func (v *Values) Text(name string) string {
	o := v.option(name)
	if text := v.values[name]; text != "" {
		return text
	}
	if o.Required {
		v.fail(o.missing())
	}
	return o.Default
}

func (v *Values) fail(err error) {
	if v.err == nil {
		v.err = err
	}
}

// Switch reads a KindSwitch.
func (v *Values) Switch(name string) bool {
	return readOption(v, name, KindSwitch, ParseSwitch)
}

// Shell reads a KindShell: the shell for the command, "" for none, or [ShellScript].
func (v *Values) Shell(name string) string {
	return readOption(v, name, KindShell, parseShell)
}

// Duration reads a KindDuration; 0 is no limit.
func (v *Values) Duration(name string) time.Duration {
	return readOption(v, name, KindDuration, parseSeconds)
}

// Size reads a KindSize, in bytes; 0 if it was not given.
func (v *Values) Size(name string) int64 {
	return readOption(v, name, KindSize, v.option(name).parseSize)
}

// Number reads a KindNumber; 0 if it was not given.
func (v *Values) Number(name string) int {
	return readOption(v, name, KindNumber, v.option(name).parseNumber)
}

// Decimal reads a KindDecimal, from 0.01 to a million; 0 if it was not given.
func (v *Values) Decimal(name string) float64 {
	return readOption(v, name, KindDecimal, parseDecimal)
}

// Mounts reads a KindMounts, each as SOURCE:TARGET[:OPTIONS].
func (v *Values) Mounts(name string) []string {
	return readOption(v, name, KindMounts, parseMounts)
}

// Word reads a KindWord; "" if it was not given.
func (v *Values) Word(name string) string {
	return readOption(v, name, KindWord, v.option(name).parseWord)
}

// URL reads a KindURL.
func (v *Values) URL(name string) string {
	o := v.option(name)
	return readOption(v, name, KindURL, func(text string) (string, error) {
		return strings.TrimSpace(text), o.checkURL(strings.TrimSpace(text))
	})
}

// Servers reads a KindServers: the addresses as written.
func (v *Values) Servers(name string) []string {
	return readOption(v, name, KindServers, v.option(name).parseServers)
}

// Method reads a KindMethod, in upper case.
func (v *Values) Method(name string) string {
	return readOption(v, name, KindMethod, parseMethod)
}

// Codes reads a KindCodes.
func (v *Values) Codes(name string) Codes { return readOption(v, name, KindCodes, parseCodes) }

// exitCodes reads a KindExitCodes.
func (v *Values) exitCodes(name string) Codes {
	return readOption(v, name, KindExitCodes, parseExitCodes)
}

// SuccessCodes returns the exit codes, besides 0, that the options of a command accept.
func SuccessCodes(v *Values) Codes { return v.exitCodes("success_codes") }

// Statuses reads a KindStatuses.
func (v *Values) Statuses(name string) Codes {
	return readOption(v, name, KindStatuses, parseStatuses)
}

// Headers reads a KindHeaders, in the order written.
func (v *Values) Headers(name string) []Pair {
	return readOption(v, name, KindHeaders, parseHeaders)
}

// Variables reads a KindVariables, in the order written.
func (v *Values) Variables(name string) []Pair {
	return readOption(v, name, KindVariables, parseVariables)
}

// Bytes reads a KindBase64; nil if it was not given.
func (v *Values) Bytes(name string) []byte {
	return readOption(v, name, KindBase64, parseBase64)
}

// Object reads a KindJSON that is an object of strings, sorted by name.
func (v *Values) Object(name string) []Pair {
	return readOption(v, name, KindJSON, parseObject)
}

// Regexp reads a KindRegexp; nil if it was not given.
func (v *Values) Regexp(name string) *regexp.Regexp {
	return readOption(v, name, KindRegexp, parseRegexp)
}

func readOption[T any](v *Values, name string, kind Kind, parse func(string) (T, error)) (value T) {
	o := v.option(name)
	if o.Kind != kind {
		panic("option: option " + name + " of " + v.set.Name + " is not of the kind: " + kind.form())
	}
	text := v.Text(name)
	if text == "" {
		return value
	}
	value, err := parse(text)
	if err != nil && o.Was != "" {
		value, err = parse(o.Was)
	}
	if err != nil {
		v.fail(o.explain(text, err))
	}
	return value
}
