package submit

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

// requestText returns the request of a command line as JSON.
func requestText(t *testing.T, line string) string {
	t.Helper()
	r, _, err := requestOf(t, "", strings.Fields(line)...)
	if err != nil {
		t.Fatalf("submit %s: %v", line, err)
	}

	text, _ := json.Marshal(r)
	return string(text)
}

func TestOptionsFileCombinesWithCommandLine(t *testing.T) {
	cmdtest.EnterDir(t, "a", "b", "ci/o.json")
	t.Setenv("OX_LOG", "mine")

	for _, c := range []struct{ name, file, line, same string }{
		{"values", `{"_": [], "reuse": true, "retry": 2, "retry_wait": "1s", "in": "a"}`, "x", "-reuse -retry 2 -retry-wait 1s -in a x"},
		{"mark and CRLF", "\ufeff{\r\n\"retry\": 2\r\n}\r\n", "x", "-retry 2 x"},
		{"UTF-16", cmdtest.UTF16File(`{"retry": 2}`), "x", "-retry 2 x"},
		{"line wins", `{"n": "50%", "retry": 2}`, "-n2 --retry=1 x", "-n 2 -retry 1 x"},
		{"switched off", `{"reuse": true, "own-home": true}`, "-reuse=false -own-home=false -func f", "-func f"},
		{"false in the file", `{"entrypoint": false}`, "x", "x"},
		{"lists", `{"in": ["a"], "on": ["n1"]}`, "-in b -on n2 x", "-in a -in b -on n1,n2 x"},
		{"equal value", `{"in": ["a", "b"]}`, "-in b x", "-in a -in b x"},
		{"variables", `{"env": ["A=1", "B=1"], "secret-env": "C"}`, "-env B=2 -env C=2 x", "-env A=1 -env B=2 -env C=2 x"},
		{"pattern in the file", `{"env": ["OX_*", "NONE_*"]}`, "x", "-env OX_LOG=mine x"},
		{"pattern on the line", `{"env": ["OX_LOG=1", "OX_B=1"]}`, "-env OX_* x", "-env OX_LOG=mine -env OX_B=1 x"},
		{"pattern and secret", `{"secret-env": "OX_LOG"}`, "-env OX_* x", "-secret-env OX_LOG x"},
		{"needs", `{"need": ["a=1", "b=1"]}`, "-need b=2 x", "-need a=1 -need b=2 x"},
		{"other target", `{"where": "true", "one": true}`, "-on n1 x", "-on n1 x"},
		{"false alternative", `{"on": "n1"}`, "-all=false x", "-on n1 x"},
		{"other kind", `{"shell": "y"}`, "-func f", "-func f"},
		{"command", `{"shell": "y"}`, "x", "x"},
		{"flags of the task", `{"retry": 2}`, "x -retry 1 -options no", "-retry 2 x -retry 1 -options no"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cmdtest.WriteText(t, "ci/o.json", c.file)

			got := requestText(t, "-options ci/o.json "+c.line)
			if want := requestText(t, c.same); got != want {
				t.Errorf("%s with %s = %s, want %s", c.line, c.file, got, want)
			}
		})
	}
}

func TestInvalidOptionsFileError(t *testing.T) {
	cmdtest.EnterDir(t)

	wantError := func(file, line, want string) {
		t.Helper()
		cmdtest.WriteText(t, "o", file)

		_, err := cmdtest.Parsed(Flags, strings.Fields(line))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s with %s = %v, want %q", line, file, err, want)
		}
	}

	wantError(`[]`, "-options o x", "o:1: expected a JSON object")
	wantError("{\n\"reuze\": true}", "-options o x", `o:2: unknown key "reuze"; hint: did you mean "reuse"?`)
	wantError(`{"timeout": 5}`, "-options o x", `o:1: timeout: invalid value "5": expected a duration`)
	wantError("{\"retry\": [1,\n2]}", "-options o x", "retry: invalid value [1, 2]: expected one value")
	wantError(`{"options": "o"}`, "-options o x", "can't include another")
	wantError(`{"setup": "s"}`, "-dir / -options o x", "with -options o: -setup can't be used with -dir")
	wantError(`{}`, "-options o -options o x", "only once")
	wantError(`{}`, "-options= x", "-options is empty")
	wantError(`{}`, "-options missing x", "-options: open missing")
	wantError(`{}`, "-options missing -h", "help")

	for key := range strings.FieldsSeq("addr join cluster secret-file secret_file insecure bind advertise iface no-multicast") {
		wantError(`{"`+key+`": true}`, "-options o x", "can't choose the agent or the pool")
	}
}
