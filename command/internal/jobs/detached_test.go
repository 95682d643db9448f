package jobs

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

// A host that submitted a task does not choose where its files go on other hosts.
func TestFetchStaysBelowDirectoryOnOtherHosts(t *testing.T) {
	for _, test := range []struct{ flags, at, here, elsewhere string }{
		{"", "a/b", "a/b", "a/b"},
		{"", "../b", "../b", ""},
		{"", "/etc/b", "/etc/b", ""},
		{"-out-dir d", "/etc/b", "/etc/b", "etc/b"},
		{"-out-dir d", "../../b", "../../b", "b"},
		{"-out-dir d", "a/../../b", "a/../../b", "b"},
	} {
		o, err := cmdtest.Parsed(fetchFlags, append(strings.Fields(test.flags), strings.Repeat("a", 26)))
		if err != nil {
			t.Fatal(err)
		}
		for here, want := range map[bool]string{true: test.here, false: test.elsewhere} {
			got, err := (&Fetcher{o: o, here: here}).allowed(filepath.FromSlash(test.at))
			if got != filepath.FromSlash(want) || (err != nil) != (want == "") {
				t.Errorf("here=%t, %q with %q goes to %q, %v; want %q", here, test.at, test.flags, got, err, want)
			}
		}
	}
}
