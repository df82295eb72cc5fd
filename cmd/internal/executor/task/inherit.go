package task

import (
	"slices"
	"strings"
)

// inheritedVariables are the variables of the agent that all jobs get. Others may be secret, such as
// AWS_SECRET_ACCESS_KEY or OTEL_EXPORTER_OTLP_HEADERS.
var inheritedVariables = []string{
	"PATH", "HOME", "USER", "LOGNAME", "SHELL", "HOSTNAME", "TMPDIR", "TZ", "LANG", "LANGUAGE", "LC_*",
	"SSL_CERT_FILE", "SSL_CERT_DIR", "GOOGLE_APPLICATION_CREDENTIALS",
}

// proxyVariables are variables that jobs get too, unless they contain a user or password.
var proxyVariables = []string{"http_proxy", "https_proxy", "all_proxy", "no_proxy"}

// IsInherited reports whether jobs inherit a variable of the agent. more is the job-env setting.
func IsInherited(name, value string, more []string) bool {
	named := func(pattern string) bool {
		begin, all := strings.CutSuffix(pattern, "*")
		return name == pattern || (all && strings.HasPrefix(name, begin))
	}
	return slices.ContainsFunc(inheritedVariables, named) || slices.ContainsFunc(more, named) ||
		(slices.Contains(proxyVariables, strings.ToLower(name)) && !strings.Contains(value, "@"))
}

// Withheld returns the sorted names of the variables in an agent's environment that jobs do not inherit, but
// would if job-env named them. more is the job-env setting.
func Withheld(env, more []string) (names []string) {
	for _, line := range WithoutAgentVariables(env) {
		if name, value, _ := strings.Cut(line, "="); !IsInherited(name, value, more) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// agentVariables are variables that are only meant for the agent, such as credentials, sockets and
// directories from a service manager.
var agentVariables = []string{
	"ORRERY_", "DKRON_",
	"CREDENTIALS_DIRECTORY", "STATE_DIRECTORY", "LOGS_DIRECTORY",
	"CACHE_DIRECTORY", "RUNTIME_DIRECTORY", "CONFIGURATION_DIRECTORY",
	"NOTIFY_SOCKET", "LISTEN_", "WATCHDOG_", "INVOCATION_ID",
	"JOURNAL_STREAM", "SYSTEMD_EXEC_PID", "MEMORY_PRESSURE_", "MAINPID",
}

// WithoutAgentVariables removes the agent's own configuration, including keys and tokens, from the
// environment of jobs.
func WithoutAgentVariables(env []string) (rest []string) {
next:
	for _, v := range env {
		for _, begin := range agentVariables {
			if strings.HasPrefix(v, begin) {
				continue next
			}
		}
		rest = append(rest, v)
	}
	return rest
}
