package link

import (
	"net/http"
	"net/netip"
)

// headerAddress has the IP address of the worker, in a request that a member passes on. Only [Hub.ServeRelayed] reads
// it, and no relay copies it, so a worker cannot forge it.
const headerAddress = "Orrery-Worker-Address"

// addressOf returns the IP address of a request's client, or "". The API has already applied trusted-proxies.
func addressOf(r *http.Request) string {
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return ""
	}
	return client.Addr().Unmap().WithZone("").String()
}
