package record

import "github.com/scagent/scagent/tasks"

// PastOutput is the stored output of an attempt that didn't produce the task's result. A
// KindPastOutputs record contains a list of them, in the order in which the attempts ended.
type PastOutput struct {
	N                    uint32
	Worker, Name         string // id and name
	Stdout, Stderr       []byte
	StdoutCut, StderrCut int64
	Order                []byte // how Stdout and Stderr alternate
}

// PastOutputOf returns the attempt, the worker and the output of a result.
func PastOutputOf(r *tasks.Result) PastOutput {
	return PastOutput{
		N:         r.Attempt,
		Worker:    r.WorkerID,
		Name:      r.Worker,
		Stdout:    r.Stdout,
		Stderr:    r.Stderr,
		StdoutCut: r.StdoutCut,
		StderrCut: r.StderrCut,
		Order:     r.Order,
	}
}

// Result is the reverse of PastOutputOf.
func (p *PastOutput) Result() *tasks.Result {
	return &tasks.Result{
		Attempt:   p.N,
		WorkerID:  p.Worker,
		Worker:    p.Name,
		Stdout:    p.Stdout,
		Stderr:    p.Stderr,
		StdoutCut: p.StdoutCut,
		StderrCut: p.StderrCut,
		Order:     p.Order,
	}
}

// Written returns how many bytes the attempt has written, including those that were cut.
func (p *PastOutput) Written() int64 {
	return int64(len(p.Stdout)+len(p.Stderr)) + p.StdoutCut + p.StderrCut
}
