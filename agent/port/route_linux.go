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

// columns gives the positions of the fields in one of the routing tables in /proc/net. In a default
// route, the destination and the mask or prefix length are all zeros. Numbers are hexadecimal,
// except for the IPv4 metric.
type columns struct {
	destination, mask, iface, flags, metric int
	metricBase                              int
	ipv6                                    bool
}

var (
	// The IPv4 table starts with a header line, and has these columns: Iface Destination Gateway
	// Flags RefCnt Use Metric Mask MTU Window IRTT.
	columns4 = columns{iface: 0, destination: 1, flags: 3, metric: 6, metricBase: 10, mask: 7}
	// The IPv6 table has these columns: destination, its prefix length, source, its prefix length,
	// next hop, metric, refcnt, use, flags, iface.
	columns6 = columns{destination: 0, mask: 1, metric: 5, metricBase: 16, flags: 8, iface: 9, ipv6: true}
)

// defaultRoutes returns the default routes of the main table.
func defaultRoutes() []route {
	ipv4, _ := os.ReadFile("/proc/net/route") // missing if the system lacks that IP family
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
