package option

import "testing"

func TestCalledHost(t *testing.T) {
	for _, c := range []struct{ executor, option, address, want string }{
		{ExecutorHTTP, "url", "https://API.example.com/v1?next=http://other/", "api.example.com"},
		{ExecutorHTTP, "url", "http://user:p@ss@[::1]:8080#top", "[::1]:8080"},
		{ExecutorGRPC, "url", "billing:443/shop.Billing/Run", "billing:443"},
		{ExecutorNATS, "url", "nats://a:4222,nats://b:4222", "a:4222"},
		{ExecutorKafka, "brokerAddress", "a:9092,b:9092", "a:9092"},
		{ExecutorHTTP, "url", `https://{{secret "API"}}/v1`, `{{secret "API"}}`},
		{ExecutorHTTP, "url", "secret://API", `{{secret "API"}}`},
		{ExecutorShell, "url", "http://example.com", ""},
	} {
		if got := CalledHost(c.executor, map[string]string{c.option: c.address}); got != c.want {
			t.Errorf("%s %s: got %q, want %q", c.executor, c.address, got, c.want)
		}
	}
}
