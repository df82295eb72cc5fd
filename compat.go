package orrery

import (
	"cmp"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/kballard/go-shellquote"
)

// Compat selects whose rules a job follows where schedulers differ.
type Compat uint8

const (
	CompatDefault Compat = iota // the cluster's setting
	CompatNone                  // Orrery's rules
	CompatDkron                 // Dkron's rules: see docs/dkron.md
)

// Validate rejects a value without a name.
func (w Compat) Validate() error { return compatNames.check(w) }

// This file translates Dkron's implicit defaults into our settings, so that little else needs to
// know Dkron's rules. The exceptions are Placement, which also has an older setting, and the run
// counters in package store.

// asDkron reports whether the job follows Dkron's rules.
func (j Job) asDkron(cfg ClusterConfig) bool { return cmp.Or(j.Compat, cfg.Compat) == CompatDkron }

// ignoresTimezone reports whether the job's Timezone has no effect on its schedule: Dkron only
// applies it to fields.
func (j Job) ignoresTimezone(cfg ClusterConfig) bool {
	return j.asDkron(cfg) && strings.HasPrefix(j.Schedule, "@")
}

// dkronHistory is how many executions of a job Dkron keeps.
const dkronHistory = 100

// withDkronDefaults sets unset fields to Dkron's defaults.
func (j Job) withDkronDefaults() Job {
	setDefault(&j.History, dkronHistory)
	setDefault(&j.Retry.Node, RetrySame)
	setDefault(&j.Retry.Backoff, Backoff{Initial: 500 * time.Millisecond, Max: 10 * time.Second, Jitter: -1})
	if defaults := dkronOptions[j.Executor]; defaults != nil {
		options := maps.Clone(defaults)
		for name, value := range j.ExecutorConfig {
			if value != "" || defaults[name] == "" {
				options[name] = value
			}
		}
		j.ExecutorConfig = options
	}
	if j.Executor == ExecutorShell {
		j.splitAsDkron()
		if env, differs := dkronVariables(j.ExecutorConfig["env"]); differs {
			j.ExecutorConfig["env"] = env
		}
	}
	return j
}

// dkronOptions are the option values that reproduce the defaults of Dkron's executors.
var dkronOptions = map[string]map[string]string{
	ExecutorShell: {"shell": "false", "keep_children": "true"},
	ExecutorHTTP:  {"expectCode": "100-599", "redirectPost": "true"},
}

// splitAsDkron requotes a command that runs without a shell, so that it has the arguments that
// Dkron would pass. A command that Dkron cannot split is left unchanged.
func (j *Job) splitAsDkron() {
	if shell, err := strconv.ParseBool(j.ExecutorConfig["shell"]); err == nil && shell {
		return
	}
	j.ExecutorConfig["shell"] = "false"
	if words, ok := dkronSplit(j.ExecutorConfig["command"]); ok && len(words) > 0 {
		j.ExecutorConfig["command"] = shellquote.Join(words...)
	}
}

// dkronVariables returns the option env as an object with the values that Dkron passes on: it
// keeps their quotes. differs is false if the text means the same here, or is in a form that
// Dkron does not have.
func dkronVariables(text string) (object string, differs bool) {
	if _, isJSON, _ := parseJSONPairs(text, shellVariables.cutEntry); isJSON || !strings.ContainsAny(text, `"'`) || strings.Contains(text, "\n") {
		return "", false
	}
	values := map[string]string{}
	for _, p := range shellVariables.commas(text) {
		for _, quote := range []string{`"`, "'"} {
			if inQuotes := quote + p.Value + quote; strings.Contains(text, p.Name+"="+inQuotes) {
				p.Value, differs = inQuotes, true
			}
		}
		values[p.Name] = p.Value
	}
	object, _ = compactJSON(values) // cannot fail for strings
	return object, differs
}

// warnSplit warns of a command that was probably meant for a shell.
func (j Job) warnSplit() []string {
	operator, ok := NeedsShell(j.ExecutorConfig["command"])
	if !ok || j.Executor != ExecutorShell || j.withDkronDefaults().ExecutorConfig["shell"] != "false" {
		return nil
	}
	return []string{"executor_config: command: contains " + operator + " but runs without a shell, as in Dkron; write shell: true to use one"}
}

// dkronSplit splits a command as Dkron does without a shell, whose rules are not a shell's: \t and \n
// are a tab and a line break, a substitution is one word, and everything from the first operator on is
// dropped. ok is false if Dkron fails to split it.
func dkronSplit(command string) (words []string, ok bool) {
	var word strings.Builder
	begun, escaped := false, false
	var quote rune // ' or ", ` in a substitution, ) in one that begins with $(
	end := func() {
		if begun {
			words = append(words, word.String())
		}
		word.Reset()
		begun = false
	}
	for _, r := range command {
		switch {
		case escaped:
			escaped, begun = false, true
			if quote == '`' || quote == ')' {
				word.WriteByte('\\')
			} else if r == 't' {
				r = '\t'
			} else if r == 'n' {
				r = '\n'
			}
			word.WriteRune(r)
			continue
		case r == '\\' && quote != '\'':
			escaped = true
			continue
		case quote == 0 && strings.ContainsRune(" \t\r\n", r):
			end()
			continue
		case quote == 0 && strings.ContainsRune(";&|<>", r):
			if r == '>' && isNumber(word.String()) { // as in 2>
				begun = false
			}
			end()
			return words, true
		case quote == 0 && (r == '\'' || r == '"'):
			quote, begun = r, true
			continue
		case quote == r && (r == '\'' || r == '"'):
			quote = 0
			continue
		case quote == 0 && r == '`':
			quote = r
		case quote == 0 && r == '(' && strings.HasSuffix(word.String(), "$"):
			quote = ')'
		case quote == 0 && (r == '(' || r == ')'):
			return nil, false
		case quote == r: // of a substitution
			quote = 0
		}
		begun = true
		word.WriteRune(r)
	}
	end()
	return words, quote == 0 && !escaped
}

// followDkron applies Dkron's DST rules: a skipped local time is never due, and a repeated one is
// due twice.
func (s *ScheduleSpec) followDkron() {
	s.Compat = CompatDkron
	setDefault(&s.DST, DST{Gap: GapSkip, Repeat: RepeatBoth})
}

// dkronSeed returns the seed from which Dkron derives the values of ~.
func dkronSeed(name string) (sum uint64) {
	for _, r := range name {
		sum += uint64(r)
	}
	return sum
}
