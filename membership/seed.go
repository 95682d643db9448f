package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	resolveTimeout = 5 * time.Second
	maxSeedAddrs   = 16 // addresses tried per seed and attempt, chosen at random
)

type seedKind byte

const (
	seedHost seedKind = iota
	seedSRV
	seedURL
)

// seed is a parsed address to join.
type seed struct {
	kind seedKind
	text string // as configured
	host string // an address or a name; for seedSRV the full name of the record
	port uint16
}

// invalidHostChars are characters that never occur in host names.
const invalidHostChars = "/ \t\n@?#"

// parseSeed parses an element of Config.Seeds.
func parseSeed(s string) (seed, error) {
	bad := func(why string) (seed, error) {
		return seed{}, fmt.Errorf("invalid address %q: %s; hint: use HOST, HOST:PORT, [IPV6]:PORT, srv:NAME or http://TRACKER:PORT", s, why)
	}

	sd := seed{kind: seedHost, text: s, port: DefaultPort}
	if name, ok := strings.CutPrefix(s, "srv:"); ok {
		if name == "" || strings.ContainsAny(name, invalidHostChars+":%") {
			return bad("expected the name of an SRV record")
		}
		sd.kind = seedSRV
		sd.host = name
		return sd, nil
	}

	if strings.Contains(s, "://") {
		u, err := url.Parse(s)
		isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
		if !isHTTP || u.Host == "" {
			return bad("expected a tracker's http or https URL")
		}
		sd.kind = seedURL
		return sd, nil
	}

	sd.host = s
	if ip, err := netip.ParseAddr(strings.Trim(s, "[]")); err == nil {
		sd.host = ip.String()
	} else if strings.Contains(s, ":") {
		host, port, err := net.SplitHostPort(s)
		if err != nil {
			return bad("expected a host and a port")
		}
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return bad("the port must be 1 to 65535")
		}
		sd.host = host
		sd.port = uint16(n)
	}

	if sd.host == "" || strings.ContainsAny(sd.host, invalidHostChars) {
		return bad("the host is missing or invalid")
	}
	if strings.Contains(sd.host, "%") {
		return bad("IPv6 zones aren't supported")
	}
	return sd, nil
}

// IsSeedName is for scagent's own use. It reports whether s is valid in Config.Seeds, and is a name
// or a URL rather than an IP address. It looks nothing up.
func IsSeedName(s string) bool {
	sd, err := parseSeed(s)
	if err != nil {
		return false
	}

	_, err = netip.ParseAddr(sd.host)
	return err != nil
}

// ResolveHost is for scagent's own use. It returns the addresses of the host that an element of
// Config.Seeds refers to. For a tracker's URL, that is the tracker itself.
func ResolveHost(ctx context.Context, s string) ([]netip.AddrPort, error) {
	if u, err := url.Parse(s); err == nil && u.Host != "" {
		s = u.Host
	}

	sd, err := parseSeed(s)
	if err != nil {
		return nil, err
	}

	c := Config{Resolver: net.DefaultResolver}
	addrs, err := c.resolve(ctx, sd)
	return addrs[:min(len(addrs), maxSeedAddrs)], err
}

// resolve returns the addresses of a seed.
func (c *Config) resolve(ctx context.Context, sd seed) ([]netip.AddrPort, error) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()

	var (
		hosts []seed
		addrs []netip.AddrPort
		errs  error
	)
	switch sd.kind {
	case seedURL:
		if c.Hosts == nil {
			return nil, fmt.Errorf("%q: trackers aren't supported", sd.text)
		}
		listed, err := c.Hosts(ctx, sd.text)
		if err != nil {
			return nil, fmt.Errorf("can't resolve the host name %q: %w", sd.text, err)
		}

		shuffle(listed)
		for _, h := range listed[:min(len(listed), maxSeedAddrs)] {
			host, err := parseSeed(h)
			if err != nil || host.kind != seedHost {
				errs = errors.Join(errs, fmt.Errorf("tracker %q listed %s, which isn't an address", sd.text, quote(h)))
				continue
			}
			hosts = append(hosts, host)
		}

	case seedSRV:
		_, records, err := c.Resolver.LookupSRV(ctx, "", "", sd.host)
		if err != nil {
			return nil, fmt.Errorf("can't resolve the host name %q: %w", sd.text, err)
		}
		for _, r := range records[:min(len(records), maxSeedAddrs)] {
			hosts = append(hosts, seed{text: sd.text, host: strings.TrimSuffix(r.Target, "."), port: r.Port})
		}

	default:
		if ip, err := netip.ParseAddr(sd.host); err == nil {
			return []netip.AddrPort{netip.AddrPortFrom(ip.Unmap(), sd.port)}, nil
		}

		ips, err := c.Resolver.LookupNetIP(ctx, "ip", sd.host)
		if err != nil {
			return nil, fmt.Errorf("can't resolve the host name %q: %w", sd.text, err)
		}
		for _, ip := range ips {
			addrs = append(addrs, netip.AddrPortFrom(ip.Unmap().WithZone(""), sd.port))
		}
	}

	// Trackers and SRV records yield hosts, which need resolving in turn.
	for _, h := range hosts {
		found, err := c.resolve(ctx, h)
		errs = errors.Join(errs, err)
		addrs = append(addrs, found...)
	}

	if len(addrs) > 0 {
		errs = nil
	}
	return addrs, errs
}

// parseSeeds parses Config.Seeds.
func parseSeeds(addrs []string) ([]seed, error) {
	var seeds []seed
	for _, a := range addrs {
		sd, err := parseSeed(a)
		if err != nil {
			return nil, err
		}
		seeds = append(seeds, sd)
	}
	return seeds, nil
}
