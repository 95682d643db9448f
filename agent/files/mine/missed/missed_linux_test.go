package missed_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/files/mine/missed"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/test/harness/snapshottest"
)

func TestOnlyHarmlessPathsOfThisHostAreAdvised(t *testing.T) {
	h := snapshottest.NewHost(t)
	home := h.Expand("$ROOT/home/me/")
	t.Setenv("HOME", home)
	for _, name := range []string{"XDG_CACHE_HOME", "XDG_CONFIG_HOME"} {
		t.Setenv(name, "")
	}

	for _, line := range []string{
		".rc 644", ".config/tool/theme 644", "src/pkg/__init__.py 644", "data/a 644", ".license 600", "left/a 644",
		".netrc 644", ".ssh/config 644", ".python_history 644", ".cache/a 644", "target/CACHEDIR.TAG 644", ".link -> .netrc",
		".Renviron 644", ".tool/credentials 600",
	} {
		h.Write("home/me/" + line)
	}
	missed.NoteExcluded("digest", []string{home + "left"})

	misses := []catalog.Miss{{Path: home + ".config/tool", Rest: "absent"}}
	for wanted := range strings.FieldsSeq(`.rc .absent src/pkg/__init__.py data/absent .license left/a .config
		.netrc .ssh/config .python_history .cache/a target .link .Renviron .tool data/* .cache/*`) {
		first, rest, _ := strings.Cut(wanted, "/")
		misses = append(misses, catalog.Miss{Path: home + first, Rest: rest})
	}
	report, _ := catalog.EncodeMisses("digest", misses)

	const want = "{[.config/tool .rc src/pkg] [.Renviron .license .tool] [data]}"
	if got := strings.ReplaceAll(fmt.Sprint(missed.Find(report+"\tdata/../notes\nrelative\t\n")), home, ""); got != want {
		t.Errorf("Find = %s, want %s", got, want)
	}
}
