package mapcmd

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestDetachedRangesAndProductsAreLimited(t *testing.T) {
	cmdtest.EnterDir(t)
	cmdtest.WriteText(t, "300", strings.Repeat("a\n", 300))
	cmdtest.WriteText(t, "2", "a\nb\n")
	cmdtest.WriteText(t, "0", "")

	for args, refused := range map[string]bool{
		"-detach -array 1-2000000000 x":              true,
		"-detach -array 0-10000000 x":                true,
		"-detach -array 1-10000000 x":                false,
		"-detach -array 1-2000000000:1000 x":         false,
		"-array 1-2000000000 x":                      false,
		"-every 1h -array 1-2000000000 x":            true,
		"-detach x :::: 300 300 300":                 true,
		"-detach -N 3 x :::: 300 300 300":            false,
		"-detach x :::: 300 300 300 ::::+ 2":         false,
		"-detach x :::: 300 300 300 0":               false,
		"-detach x" + strings.Repeat(" ::: a b", 70): true,
	} {
		o, err := cmdtest.Parsed(mapFlags, strings.Fields(args))
		if err != nil {
			t.Fatal(err)
		}

		err = o.openSources(nil, func(string) {})
		o.table.close()

		if refused != (err != nil) || refused && !strings.Contains(err.Error(), "more than 10000000 tasks") {
			t.Errorf("map %s: %v, want a refusal: %t", args, err, refused)
		}
	}
}

func TestCountingProductKeepsItsInputs(t *testing.T) {
	cmdtest.EnterDir(t)
	cmdtest.WriteText(t, "table", "n,v\n1,2\n3,4\n")

	o, err := cmdtest.Parsed(mapFlags, strings.Fields("-detach -header -colsep , x :::: table - :::+ k y z unused"))
	if err != nil {
		t.Fatal(err)
	}
	if err := o.openSources(strings.NewReader("h\na\nb\n"), func(string) {}); err != nil {
		t.Fatal(err)
	}

	got := ""
	for in, err := range o.table.inputs {
		if err != nil {
			t.Fatal(err)
		}
		got += strings.Join(in.Values, "") + " "
	}
	if want := "12ay 12bz 34ay 34bz "; got != want {
		t.Errorf("the inputs are %q, want %q", got, want)
	}
}
