package membership

import (
	"context"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
)

// systemResolver resolves names like net.Resolver, and also finds names from multicast DNS and
// other sources in nsswitch.conf. A static binary reads only /etc/hosts and DNS, so it runs the
// getent program for the rest.
type systemResolver struct{ *net.Resolver }

func (r systemResolver) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	ips, err := r.Resolver.LookupNetIP(ctx, network, host)
	if err == nil || strings.HasPrefix(host, "-") {
		return ips, err
	}

	out, getentErr := exec.CommandContext(ctx, "getent", "ahosts", host).Output()
	if getentErr != nil {
		return nil, err
	}

	for line := range strings.Lines(string(out)) { // each line has an address, a socket type, and perhaps the name
		text, _, _ := strings.Cut(line, " ")
		ip, parseErr := netip.ParseAddr(text)
		if parseErr == nil && ip.Zone() == "" && !slices.Contains(ips, ip) {
			ips = append(ips, ip)
		}
	}
	if len(ips) == 0 {
		return nil, err
	}
	return ips, nil
}
