package follow

import (
	"strings"
	"testing"
)

func TestPreparationStandsBesideBar(t *testing.T) {
	const progress = "n2 sets up, 40 s"

	for columns, want := range map[int]string{0: "0/4+; n2 sets up, 40 s", 12: "0/4+; n2 s…"} {
		var out strings.Builder
		b := StartBar(&out)
		b.Draw(Counts{Total: 4}, progress, columns)
		if out.String() != "\r\x1b[K"+want {
			t.Errorf("with %d columns the bar is %q, want %q", columns, &out, want)
		}
	}
}

func TestLongPreparationDisplacesDrawingOfBar(t *testing.T) {
	const progress = "n2 sets up, 1 s; n3 sets up, 1 s; n4 sets up, 1 s"

	var out strings.Builder
	StartBar(&out).Draw(Counts{Total: 3, Known: true}, progress, 80)
	if want := "\r\x1b[K0/3; " + progress; out.String() != want {
		t.Errorf("the bar is %q, want %q", &out, want)
	}
}
