package mapcmd

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

func TestLargeWholeNumbersAreText(t *testing.T) {
	for _, c := range []struct{ input, js, function string }{
		{"12", "12", "12"}, {"-0.5", "-0.5", "-0.5"}, {"1e+21", "1e+21", "1e+21"}, {"1e-7", "1e-7", "1e-7"},
		{"9007199254740993", `"9007199254740993"`, "9007199254740993"}, {"9007199254740992", "9007199254740992", "9007199254740992"},
		{"12e5", "12e5", "12e5"}, {"1.0", "1.0", "1.0"}, {"0.10", "0.10", "0.10"}, {" 5", " 5", " 5"}, {"-0", `"-0"`, "-0"}, {"1e999", `"1e999"`, "1e999"},
		{"007", `"007"`, `"007"`}, {"null", "null", "null"}, {`"12"`, `"12"`, `"12"`}, {`{"a":12e5}`, `{"a":12e5}`, `{"a":12e5}`}, {"", `""`, `""`},
	} {
		for _, k := range []struct {
			task tasks.Task
			want string
		}{{tasks.Task{Kind: tasks.JS, Source: "x=>x"}, c.js}, {tasks.Task{Name: "f"}, c.function}} {
			args := newTemplate(new(mapOptions), &k.task).args(&replacement.Input{Text: c.input})
			if len(args) != 1 || string(args[0]) != k.want {
				t.Errorf("%+v gets %s for %s, want %s", k.task, args, c.input, k.want)
			}
		}
	}
}

func TestTextFlag(t *testing.T) {
	o, err := cmdtest.Parsed(mapFlags, []string{"-js", "x=>x", "-text", ":::", "1"})
	if err != nil {
		t.Fatal(err)
	}
	for _, input := range []string{"12", "null", `{"a": 1}`, `"a"`, "a"} {
		var got string
		args := newTemplate(o, &tasks.Task{Source: o.JS}).args(&replacement.Input{Text: input})
		if err := json.Unmarshal(args[0], &got); err != nil || got != input {
			t.Errorf("%s arrives as %s, %v", input, args[0], err)
		}
	}
}

func TestCSVColumnsAreUnquoted(t *testing.T) {
	for line, want := range map[string]string{
		`"Smith, John",Berlin`: "Smith, John|Berlin", `a, "b ""c"""`: `a|b "c"`, `5" pipe,x`: `5" pipe|x`, `a,b`: "a|b",
	} {
		o := &mapOptions{}
		if err := o.setColsep(","); err != nil {
			t.Fatal(err)
		}
		cells, _ := o.newRowFormat().split(line)
		if got := strings.Join(cells, "|"); got != want {
			t.Errorf("%s has the columns %s, want %s", line, got, want)
		}
	}
}
