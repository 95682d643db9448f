package mapcmd

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/submit"
)

func TestMapReadsOptionsFile(t *testing.T) {
	cmdtest.EnterDir(t)
	cmdtest.WriteText(t, "o", `{"shell": "x {}", "in": ["{}"], "env": ["A={}"], "a": "list", "k": true, "bar": false, "j": "50%", "joblog": "log", "resume-failed": true}`)

	o, err := cmdtest.Parsed(mapFlags, strings.Fields("-j4 -lb -options o -env A=1 -resume ::: a"))
	if err != nil {
		t.Fatal(err)
	}

	for want, holds := range map[string]bool{
		"::: replaces -a":                 len(o.sources) == 1,
		"-shell stays":                    o.Shell == "x {}",
		"-in has a replacement string":    len(o.each.files) == 1,
		"-bar is off on a terminal too":   o.Flags.IsSet("bar") && !o.bar,
		"-env replaces the variable":      len(o.each.env) == 0,
		"-j replaces the share":           o.AtOnce == 4 && o.AtOnceShare == 0,
		"-lb replaces -k":                 o.lines && !o.keep,
		"-resume replaces -resume-failed": o.resume && !o.resumeFailed,
	} {
		if !holds {
			t.Errorf("want that %s", want)
		}
	}
}

func TestOptionsFileTakesListsForRepeatableFlags(t *testing.T) {
	cmdtest.EnterDir(t)

	for _, f := range []*cmdflag.Set{cmdflag.New(submit.Flags, &submit.Options{}), cmdflag.New(mapFlags, &mapOptions{})} {
		for _, name := range f.Names() {
			list := "[]"
			if name == "on" { // which must not be empty
				list = `["n1"]`
			}

			cmdtest.WriteText(t, "o", `{"`+name+`": `+list+`}`)
			err := f.Preset([]string{"-options", "o"})

			want := strings.Contains(f.Std.Lookup(name).Usage, "(repeatable") && name != "join"
			if got := err == nil; got != want {
				t.Errorf("-%s takes a list = %t, want %t; see repeatableFlags in package submit", name, got, want)
			}
		}
	}
}
