package agentcmd

import (
	"io"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/membership"
)

func TestAnnouncerNamesOnlyOtherHostsAndNeverFloods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b strings.Builder
		a := newAnnouncer(cmdmsg.Printer{Writer: func() io.Writer { return &b }}, "m5")
		host := membership.Member{Name: "n2", Boot: "m6", AddrPort: netip.MustParseAddrPort("10.0.0.2:44201")}

		for _, c := range []membership.Change{
			{Kind: membership.MemberJoined, Member: membership.Member{Name: "n1", Self: true}},
			{Kind: membership.MemberJoined, Member: membership.Member{Name: "laptop", Traits: membership.Transient}},
			{Kind: membership.MemberJoined, Member: host},
			{Kind: membership.MemberChanged, Member: host},
			{Kind: membership.MemberLeft, Member: host},
		} {
			a.announce(&c)
		}
		if want := "scagent: n2 (10.0.0.2) joined the pool\nscagent: n2 (10.0.0.2) left the pool\n"; b.String() != want {
			t.Errorf("the announcer printed %q, want %q", b.String(), want)
		}

		for range 1000 {
			a.announce(&membership.Change{Kind: membership.MemberJoined, Member: host})
		}
		if lines := strings.Count(b.String(), "\n"); lines != maxAnnouncements+2 {
			t.Errorf("1,000 hosts got %d lines, want %d and a hint of two", lines, maxAnnouncements)
		}
	})
}

func TestNewcomerDoesNotSayThatOlderHostsJoined(t *testing.T) {
	var b strings.Builder
	a := newAnnouncer(cmdmsg.Printer{Writer: func() io.Writer { return &b }}, "m5")
	older := membership.Member{Name: "h1", Boot: "m4", AddrPort: netip.MustParseAddrPort("[fe80::1%eth0]:44201")}

	a.announce(&membership.Change{Kind: membership.MemberJoined, Member: older})
	if want := "scagent: h1 is in the pool\n"; b.String() != want {
		t.Errorf("the announcer printed %q, want %q", b.String(), want)
	}
}
