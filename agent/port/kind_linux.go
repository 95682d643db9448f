package port

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// addKinds fills in each interface's kind, master and underlying interface from the kernel, and
// removes interfaces that are gone. It uses netlink, because /sys may show the interfaces of
// another network namespace.
func addKinds(list []iface) ([]iface, error) {
	table, err := syscall.NetlinkRIB(syscall.RTM_GETLINK, syscall.AF_UNSPEC)
	messages, parseErr := syscall.ParseNetlinkMessage(table)
	if err := errors.Join(err, parseErr); err != nil {
		return nil, fmt.Errorf("list the kinds of the network interfaces: %w", err)
	}

	links := make(map[string]map[uint16]string) // attributes by interface name
	names := make(map[string]string)            // interface names by index, in the kernel's raw bytes
	for _, m := range messages {
		if m.Header.Type == syscall.RTM_NEWLINK {
			link := attributes(m.Data[syscall.SizeofIfInfomsg:])
			name := strings.TrimRight(link[unix.IFLA_IFNAME], "\x00")
			index := string(m.Data[4:8]) // ifi_index of struct ifinfomsg
			links[name] = link
			names[index] = name
		}
	}

	for n := range list {
		i := &list[n]
		link := links[i.name]
		info := attributes([]byte(link[unix.IFLA_LINKINFO]))
		i.kind = cmp.Or(strings.TrimRight(info[unix.IFLA_INFO_KIND], "\x00"), i.kind)
		i.master = names[link[unix.IFLA_MASTER]]
		if _, elsewhere := link[unix.IFLA_LINK_NETNSID]; !elsewhere { // the parent may be in another namespace, as for a macvlan in a container
			i.underlying = names[link[unix.IFLA_LINK]]
		}
	}

	return slices.DeleteFunc(list, func(i iface) bool { return links[i.name] == nil }), nil
}

// attributes returns the attributes of a netlink message by type.
func attributes(b []byte) map[uint16]string {
	all := make(map[uint16]string)
	list, _ := syscall.ParseNetlinkRouteAttr(&syscall.NetlinkMessage{
		Header: syscall.NlMsghdr{Type: syscall.RTM_NEWLINK},
		Data:   slices.Concat(make([]byte, syscall.SizeofIfInfomsg), b), // the parser expects this header
	})
	for _, a := range list {
		all[a.Attr.Type] = string(a.Value)
	}
	return all
}
