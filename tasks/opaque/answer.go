package opaque

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// The value of a call of the package for Python is an answer: a list of a time, one of the words of _worker.py, and a pickle.

// IsAnswer reports whether a value is an answer, or that of a group. People cannot read it.
func IsAnswer(kind tasks.Kind, value []byte) bool {
	rest := bytes.TrimLeft(value, "[0123456789")
	return kind == tasks.Python && (bytes.HasPrefix(rest, []byte(`,"scagent-returned"`)) || namesException(rest))
}

func namesException(afterTime []byte) bool {
	return bytes.HasPrefix(afterTime, []byte(`,"scagent-raised"`)) || bytes.HasPrefix(afterTime, []byte(`,"scagent-broken"`))
}

// FailIfRaised corrects the outcome of a call in Python from a worker of release 5, for which an exception is a value.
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
	o.Text = tasks.Line(summary)
	o.Cause = &tasks.Cause{Code: CauseRaised}
}

// IsPackageFile reports whether an input of a call comes from the package, and not from its user.
func IsPackageFile(name string) bool {
	return strings.HasPrefix(name, ".scagent-") || name == "_scagent_entry.py"
}

// IsOfPythonPackage reports whether t is a call of the package for Python.
func IsOfPythonPackage(t *tasks.Task) bool {
	return t.Kind == tasks.Python && t.Callee != nil && IsPackageFile(t.Callee.File)
}
