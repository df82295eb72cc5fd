package actors

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAServerThatFailsCostsOneSlowRead(t *testing.T) {
	for name, refuses := range map[string]bool{"it is silent": false, "it refuses": true} {
		env := newTestAgentGateway()
		for _, server := range []string{"s1", "s2", "s3"} {
			env.Give(MemberChanged{Member: Member{Name: server, Server: true}})
		}
		// read reads for half a minute. It counts the reads that have waited, and the requests to s2.
		read := func(failing string) (slow, asked int) {
			for ref := range uint64(300) {
				env.Give(ask(ref, getJob("a", false)))
				for done := false; !done; {
					sent := env.Taken()
					if len(sent) == 0 {
						slow++
						env.Pass(resendAfter)
					}
					asked += len(actortest.SentTo(sent, "s2", GatewayName))
					for _, s := range sent {
						switch request, isRequest := s.Msg.(*orrerypb.ClientRequest); {
						case !isRequest:
							done = true
						case s.To.Member != failing:
							env.Give(reply(request, ""))
						case refuses:
							env.Give(reply(request, check.Unavailable))
						}
					}
				}
				env.Pass(100 * time.Millisecond)
			}
			return slow, asked
		}
		if slow, asked := read("s2"); slow != 1 || asked > 10 {
			t.Errorf("%s: %d reads were slow, and it was asked %d times", name, slow, asked)
		}
		if slow, asked := read(""); slow != 0 || asked < 80 {
			t.Errorf("%s: once it was back, %d reads were slow, and it was asked %d times", name, slow, asked)
		}
	}
}

func TestAServerThatBecomesAWorkerIsNotReadFrom(t *testing.T) {
	env := newTestAgentGateway()
	env.Give(LeaderHeard{Term: 1, Leader: "s2"})
	env.Give(MemberChanged{Member: Member{Name: "s1", Incarnation: 1, Server: true}})
	env.Give(MemberChanged{Member: Member{Name: "s1", Incarnation: 2}})
	env.Give(ask(1, getJob("a", false)))
	sentRequest(t, env, "s2")
}
