package api

// Where a receiver is defined.
const (
	ReceiverOfCluster       = "cluster"
	ReceiverOfConfiguration = "configuration"
	ReceiverOfScope         = "scope"
)

// Receiver describes a receiver of notifications without its URL and key.
type Receiver struct {
	Name      string `json:"name" doc:"name of the receiver. Receivers that the cluster does not store are named after where they are defined, such as config:mail or scope:shop:1"`
	Service   string `json:"service"`
	Host      string `json:"host,omitempty" doc:"the scheme, host and port of its URL, or the address of mail"`
	Incidents bool   `json:"incidents,omitempty" doc:"it gets incidents instead of events"`
	Source    string `json:"source" enum:"cluster,configuration,scope" doc:"where it is defined; configuration is the leader's"`
	Scope     string `json:"scope,omitempty" doc:"scope that defines the receiver"`
	Error     string `json:"error,omitempty" doc:"its last error, while it does not work"`
}

// ReceiverAddress is the request body that sets a receiver.
type ReceiverAddress struct {
	Service string `json:"service" doc:"slack, teams, discord, ntfy, mail, pagerduty, alertmanager, healthchecks, cronitor, heartbeat or webhook"`
	URL     string `json:"url,omitempty" doc:"stored encrypted; for mail, one address; only pagerduty has a default"`
	Key     string `json:"key,omitempty" doc:"the routing key of pagerduty, or a bearer token for ntfy, alertmanager or webhook; stored encrypted"`

	Incidents bool `json:"incidents,omitempty" doc:"send a chat or webhook incidents instead of events; mail, pagerduty and alertmanager always get incidents"`
}

// ReceiverTest is the result of sending made-up messages to a receiver.
type ReceiverTest struct {
	Member   string `json:"member" doc:"member that sent the test messages: the leader"`
	Messages string `json:"messages" doc:"the messages that were to be sent"`
	Answer   string `json:"answer,omitempty" doc:"the status of the last HTTP response, and the start of its body"`
	Error    string `json:"error,omitempty" doc:"why a message was not accepted"`
}
