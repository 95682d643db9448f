package trust

import (
	"context"
	"encoding/json"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// dockerDirs returns the directories of rootless Docker, of Docker Desktop and of the system's daemon.
func (h Host) dockerDirs() []string {
	return []string{below(h.config, "docker"), below(h.home, ".docker"), below(h.system, "docker")}
}

// isInsecureForDocker reports whether Docker treats a registry as insecure: it is on loopback, or
// insecure-registries lists its name or its network.
func (h Host) isInsecureForDocker(ctx context.Context, s *Settings, registry string) bool {
	name := (&url.URL{Host: registry}).Hostname()
	literal, _ := netip.ParseAddr(name) // the zero Addr if name isn't an IP address
	if name == "localhost" || literal.IsLoopback() {
		return true
	}

	var networks []netip.Prefix
	for _, entry := range h.insecureRegistries(s) {
		if withoutScheme(entry) == registry {
			return true
		}
		if network, err := netip.ParsePrefix(entry); err == nil {
			networks = append(networks, network)
		}
	}
	if len(networks) == 0 {
		return false
	}

	addrs, _ := h.lookup(ctx, "ip", name) // not fatal: a proxy may resolve a name that this host can't
	for _, addr := range addrs {
		if slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(addr.Unmap()) }) {
			return true
		}
	}
	return false
}

func (h Host) insecureRegistries(s *Settings) (entries []string) {
	onWindows := below(h.system, "docker/config")
	for _, dir := range append(h.dockerDirs(), onWindows) {
		var daemon struct {
			Insecure []string `json:"insecure-registries"`
		}

		valid := s.decode(below(dir, "daemon.json"), func(b []byte) error { return json.Unmarshal(b, &daemon) })
		if valid {
			entries = append(entries, daemon.Insecure...)
		}
	}
	return entries
}

func withoutScheme(entry string) string {
	entry = strings.TrimPrefix(entry, "http://")
	entry = strings.TrimPrefix(entry, "https://")
	return strings.TrimSuffix(entry, "/")
}
