package archive

import "github.com/scagent/scagent/tasks"

// Label is the key of a job, and the name of the Go function that it calls. As a filter, an empty
// field matches anything.
type Label struct{ Key, Function string }

// LabelOf returns the label of a task.
func LabelOf(r *tasks.Result) Label {
	if r.Kind != tasks.Function {
		return Label{Key: r.Key}
	}
	return Label{Key: r.Key, Function: r.Line}
}

// Matches reports whether other passes the filter l.
func (l Label) Matches(other Label) bool {
	hasKey := l.Key == "" || l.Key == other.Key
	hasFunction := l.Function == "" || l.Function == other.Function
	return hasKey && hasFunction
}
