package render

import "testing"

func TestTableAlignsCleanCells(t *testing.T) {
	got := Table{{"NAME", "X", "Y"}, {"名前", "1", "a"}, {"n\n1", "100", ""}}.String()
	want := "NAME  X    Y\n名前    1    a\nn\\n1  100  \n"
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
