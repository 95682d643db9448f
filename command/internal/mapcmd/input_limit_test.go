package mapcmd

import (
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/suite"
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

// endlessList is a list that never ends, like the output of yes.
type endlessList struct{}

func (endlessList) Read(p []byte) (int, error) {
	return copy(p, strings.Repeat("y\n", len(p)/2+1)), nil
}

func TestLongDetachedListIsCountedBeforeItIsSent(t *testing.T) {
	// read returns the inputs that map would send, and the error that ends them.
	read := func(list io.Reader) (texts []string, _ error) {
		o, err := cmdtest.Parsed(mapFlags, []string{"-detach", "x"})
		if err == nil {
			err = o.openSources(list, func(string) {})
		}
		if err != nil {
			t.Fatal(err)
		}

		for in, err := range o.table.inputs {
			if err != nil || len(texts) > 3*longListTasks {
				return texts, err
			}
			texts = append(texts, in.Text)
		}
		return texts, nil
	}

	for _, size := range []int{longListTasks, 2 * longListTasks} {
		var want []string
		for i := range size {
			want = append(want, strconv.Itoa(i))
		}
		if got, err := read(strings.NewReader(strings.Join(want, "\n"))); err != nil || !slices.Equal(got, want) {
			t.Errorf("a list of %d gave %d inputs and %v, want the same list", size, len(got), err)
		}
	}

	t.Run("endless", func(t *testing.T) {
		suite.Thorough(t)
		if got, err := read(endlessList{}); err == nil || !strings.Contains(err.Error(), "more than 10000000 tasks") {
			t.Errorf("an endless list gave %d inputs and %v, want a refusal", len(got), err)
		}
	})
}
