package opaque

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// A call made with the Python package returns its value as an "answer": a JSON list of a time, a
// status word from _worker.py such as "scagent-returned", and a pickle.

// IsAnswer reports whether value is the encoded result of a call, or a group of calls, made with
// the Python package. Such a value isn't human-readable.
func IsAnswer(kind tasks.Kind, value []byte) bool {
	rest := bytes.TrimLeft(value, "[0123456789")
	return kind == tasks.Python && (bytes.HasPrefix(rest, []byte(`,"scagent-returned"`)) || namesException(rest))
}

func namesException(afterTime []byte) bool {
	return bytes.HasPrefix(afterTime, []byte(`,"scagent-raised"`)) || bytes.HasPrefix(afterTime, []byte(`,"scagent-broken"`))
}

// FailIfRaised turns the outcome of a Python call into a failure if its value describes an
// exception.
func FailIfRaised(o *tasks.Outcome) {
	if o.Code != tasks.OK || len(o.Value) == 0 || !namesException(bytes.TrimLeft(o.Value[1:], "0123456789")) {
		return
	}

	var answer []any
	if json.Unmarshal(o.Value, &answer) != nil {
		return
	}

	summary, _ := answer[len(answer)-1].(string)
	o.Code = tasks.Failed
	o.Text = phrase.Line(summary)
	o.Cause = &tasks.Cause{Code: CauseRaised}
}

// IsPackageFile reports whether an input file of a call was added by scagent's client package
// rather than by the user.
func IsPackageFile(name string) bool {
	return strings.HasPrefix(name, ".scagent-") || name == "_scagent_entry.py"
}

// IsOfPythonPackage reports whether t is a call made with scagent's Python package.
func IsOfPythonPackage(t *tasks.Task) bool {
	return t.Kind == tasks.Python && t.Callee != nil && IsPackageFile(t.Callee.File)
}
