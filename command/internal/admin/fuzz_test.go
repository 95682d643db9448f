package admin

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzMembersFlags parses arguments of members, one on each line, and filters a member with arbitrary data.
func FuzzMembersFlags(f *testing.F) {
	for _, s := range []string{"-where\ndata.a > 1", "-where\n(((", "-where=", "-role\nworker,x", "-status\nalive,left", "-watch\n-wait\n-1s", "x", "-role\n,", "-where\nname matches '(a+)+$'"} {
		f.Add(s, []byte(`{"a":2,"b":[1e999,"\ud800"]}`))
		f.Add(s, []byte(`{`))
	}
	f.Fuzz(func(t *testing.T, args string, data []byte) {
		bounds.Input(t, args)
		bounds.Input(t, data)
		defer bounds.Check(t)()
		o, err := cmdtest.Parsed(membersFlags, strings.Split(args, "\n"))
		if err != nil {
			cmdtest.CheckMessage(t, args, err)
			return
		}
		all := []api.Member{{Name: "n", Roles: []string{"worker"}, Status: "alive", Data: data, Facts: data}}
		picked := o.selectMembers(all)
		if len(picked) > len(all) {
			t.Errorf("%q of %d members leaves %d", args, len(all), len(picked))
		}
		if text := formatMembers(picked, 0); strings.Count(text, "\n") != 1+len(picked) || !utf8.ValidString(text) || strings.Contains(text, "\x1b") {
			t.Errorf("%q of %q prints %q", args, data, text)
		}
	})
}

// FuzzBenchFlags parses arguments of bench, one on each line. The agent must accept the request, and the
// text of the size must have the same value.
func FuzzBenchFlags(f *testing.F) {
	for _, s := range []string{"-only\nlatency,fanout", "-only\n,", "-n\n1000000", "-n=0", "-inflight\n1e3", "-size\n16GiB", "-size\n-1KiB", "-size\n9999999999GiB", "-size=", "-where\n(((", "-where=", "x"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, args string) {
		bounds.Input(t, args)
		defer bounds.Check(t)()
		o, err := cmdtest.Parsed(benchFlags, strings.Split(args, "\n"))
		if err != nil {
			cmdtest.CheckMessage(t, args, err)
			return
		}
		if err := o.request.Check(); err != nil {
			t.Errorf("%q asks for %+v, which the agent refuses: %v", args, o.request, err)
		}
		var again cmdflag.SizeValue
		if err := again.Set((*cmdflag.SizeValue)(&o.request.Size).String()); err != nil || int64(again) != o.request.Size {
			t.Errorf("a size of %d is shown as %d, %v", o.request.Size, again, err)
		}
	})
}
