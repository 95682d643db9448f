package follow

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestPreparationStandsBesideBar(t *testing.T) {
	progress, is := Preparation(tasks.PreparingText + "n2 sets up, 40 s")
	if !is {
		t.Fatal("the notice is not about a preparation")
	}

	for columns, want := range map[int]string{0: "0/4+; n2 sets up, 40 s", 12: "0/4+; n2 s…"} {
		var out strings.Builder
		b := StartBar(&out)
		b.Draw(Counts{Total: 4}, progress, columns)
		if out.String() != "\r\x1b[K"+want {
			t.Errorf("with %d columns the bar is %q, want %q", columns, &out, want)
		}
	}
}
