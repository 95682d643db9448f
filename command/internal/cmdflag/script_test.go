package cmdflag

import (
	"strings"
	"testing"
)

func TestOptionsAfterPathOfScript(t *testing.T) {
	type options struct {
		file  string
		all   bool
		slots int
	}
	define := func(o *options, f *Set) {
		f.Text(&o.file, "file", "")
		f.Bool(&o.all, "all", "")
		f.Int(&o.slots, "slots", "")
		f.ScriptFlag = "file"
		f.Mixed = false
		f.Finish = func([]string) error { return nil }
	}

	for _, c := range []struct {
		line, operands, said string
		all                  bool
	}{
		{line: "-file s --port 9997", operands: "--port 9997", said: "s gets --port and everything after it; hint: put -- "},
		{line: "-file s --port=1 --all -- x", operands: "--port=1 --all -- x", said: "s gets --port and"},
		{line: "-file s --all", all: true, said: "--all went to scagent, not to s; hint: put -- "},
		{line: "-file s --all --port 1", all: true, operands: "--port 1", said: "--all went to scagent, but s gets --port"},
		{line: "-file s --slots many", said: "--slots went to scagent"},
		{line: "-file s -all", all: true},
		{line: "--all --file s", all: true},
		{line: "-file s -- --all", operands: "--all"},
		{line: "-file s --all -- x", all: true, operands: "x"},
		{line: "-file s x --all", operands: "x --all"},
		{line: "-file s -port 1", said: "unknown flag -port"},
		{line: "--port 1 -file s", said: "unknown flag --port"},
	} {
		var o options
		f := New(define, &o)
		operands, err := f.Parse(strings.Fields(c.line))

		said := f.ScriptNotice()
		if err != nil {
			said = f.WithScriptAdvice(err).Error()
		}

		isSaid := strings.Contains(said, c.said) && (said == "") == (c.said == "")
		if strings.Join(operands, " ") != c.operands || o.all != c.all || !isSaid {
			t.Errorf("%s gives %q, all = %v, and says %q; want %+v", c.line, operands, o.all, said, c)
		}
	}
}
