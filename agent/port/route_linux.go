package port

import (
	"os"
	"strconv"
	"strings"
)

// Flags of linux/route.h.
const (
	routeUp     = 0x1
	routeReject = 0x200
)

// columns has the positions of the fields in a table of routes. A default route has a destination
// and a mask or prefix length of zeros. Numbers are hexadecimal, except for the metric of IPv4.
type columns struct {
	destination, mask, iface, flags, metric int
	metricBase                              int
	ipv6                                    bool
}

var (
	// Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT, after a line of
	// titles
	columns4 = columns{iface: 0, destination: 1, flags: 3, metric: 6, metricBase: 10, mask: 7}
	// destination its-prefix source its-prefix next-hop metric refcnt use flags iface
	columns6 = columns{destination: 0, mask: 1, metric: 5, metricBase: 16, flags: 8, iface: 9, ipv6: true}
)

// defaultRoutes returns the default routes of the main table.
func defaultRoutes() []route {
	ipv4, _ := os.ReadFile("/proc/net/route") // missing on a system without the family
	ipv6, _ := os.ReadFile("/proc/net/ipv6_route")
	return append(parseRoutes(string(ipv4), columns4), parseRoutes(string(ipv6), columns6)...)
}

// parseRoutes returns the usable default routes of a table.
func parseRoutes(text string, c columns) []route {
	var routes []route
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) <= max(c.mask, c.iface) || strings.Trim(f[c.destination]+f[c.mask], "0") != "" {
			continue
		}

		flags, flagsErr := strconv.ParseUint(f[c.flags], 16, 32)
		metric, metricErr := strconv.ParseUint(f[c.metric], c.metricBase, 32)
		usable := flags&routeUp != 0 && flags&routeReject == 0
		if flagsErr == nil && metricErr == nil && usable {
			routes = append(routes, route{iface: f[c.iface], ipv6: c.ipv6, metric: metric})
		}
	}
	return routes
}
