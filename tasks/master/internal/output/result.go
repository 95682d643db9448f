package output

import "github.com/scagent/scagent/tasks"

// Bytes returns the size of the output and values inside a result.
func Bytes(r *tasks.Result) int64 {
	n := len(r.Stdout) + len(r.Stderr) + len(r.Order) + len(r.Value)
	for i := range r.Outputs {
		n += len(r.Outputs[i].Inline)
	}
	return int64(n)
}

// Strip returns a copy of a result without output, values and contents of files. It counts
// the removed output as cut.
func Strip(r *tasks.Result) *tasks.Result {
	c := *r
	c.StdoutCut += int64(len(r.Stdout))
	c.StderrCut += int64(len(r.Stderr))
	c.Stdout = nil
	c.Stderr = nil
	c.Order = nil
	c.Value = nil

	c.Outputs = make([]tasks.OutputFile, len(r.Outputs))
	for i, f := range r.Outputs {
		f.Inline = nil
		c.Outputs[i] = f
	}
	return &c
}
