package admin

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
)

func TestInfoDescribesCachesInWordsOnATerminal(t *testing.T) {
	for _, c := range []struct {
		cache      api.CacheInfo
		isTerminal bool
		want       string
	}{
		{api.CacheInfo{MaxBytes: 4096}, true, "Environments:  none cached\n"},
		{api.CacheInfo{Entries: 3, InUse: 1, Bytes: 2048}, true, "Environments:  3 cached (2.0 KiB), 1 in use\n"},
		{api.CacheInfo{MaxBytes: 4096}, false, "Environments:  0, 0 in use, 0 B of 4.0 KiB\n"},
	} {
		if got := formatInfo(&api.Info{Environments: &c.cache}, c.isTerminal); !strings.Contains(got, c.want) {
			t.Errorf("on a terminal: %t; info is %s, want %q", c.isTerminal, got, c.want)
		}
	}
}
