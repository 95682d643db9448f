package tasks_test

import (
	"testing"

	. "github.com/scagent/scagent/tasks"
)

func TestSaidIsTheErrorOfNodeJS(t *testing.T) {
	const version = "\n\nNode.js v22.1.0\n"
	for stderr, want := range map[string]string{
		"Error: logged\n/a.js:1\nf()\n^\n\nTypeError: f is not a function\n    at main (/a.js:1:1)" + version:             "TypeError: f is not a function",
		"  throw err;\n  ^\n\nError: Cannot find module 'x'\nRequire stack:\n- /a.js\n    at f {\n  code: 1\n}" + version: "Error: Cannot find module 'x'",
		"/a.js:1\nthrow 'boom'\n^\nboom\n(Use `node --trace-uncaught ...` to show where)" + version:                       "boom",
		"RangeError: no carets\n    at f" + version:                                                                       "RangeError: no carets",
		"something" + version:  "Node.js v22.1.0",
		"Error: first\nlast\n": "last",
	} {
		r := Result{State: StateFailed, Outcome: Outcome{Code: Exit}, Stderr: []byte(stderr)}
		if got := r.Said(); got != want {
			t.Errorf("Said of %q = %q, want %q", stderr, got, want)
		}
	}
}
