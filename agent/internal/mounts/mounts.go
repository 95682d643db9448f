// Package mounts lets a master ask a worker whether it can mount a task's directories. It
// implements both the request and the handler.
package mounts

import (
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/internal/membercall"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Path is the route on a node's port. POST takes a list of tasks.Mount, and returns a tasks.Mismatch.
const Path = "/scagent/v1/mounts"

const (
	maxRequestBytes = 1 << 20
	maxAnswerBytes  = 64 << 10
	maxTextLength   = 300
)

// Check returns why this node cannot mount one of the directories, or the zero value.
type Check func([]tasks.Mount) tasks.Mismatch

// ServeHTTP runs the check for a master. The router has already verified that the caller may submit
// jobs.
func (check Check) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	answer(w, r, tasks.CheckMounts, check)
}

func answer[Question any](w http.ResponseWriter, r *http.Request, validate func(Question) error, check func(Question) tasks.Mismatch) {
	if membercall.RefuseBrowser(w, r) {
		return
	}

	var question Question
	if err := json.NewDecoder(io.LimitReader(r.Body, maxRequestBytes)).Decode(&question); err != nil {
		http.Error(w, "expected the directories in JSON", http.StatusBadRequest)
		return
	}
	if err := validate(question); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	membercall.Answer(w, check(question))
}

// Ask runs Check on another node, and returns the result. The client must accept node ids as host
// names.
func Ask(ctx context.Context, client *http.Client, node string, mounts []tasks.Mount) (tasks.Mismatch, error) {
	return ask(ctx, client, node, Path, mounts)
}

func ask(ctx context.Context, client *http.Client, node, path string, question any) (tasks.Mismatch, error) {
	call := membercall.Call{Method: http.MethodPost, Node: node, Path: path, Body: question, MaxAnswerBytes: maxAnswerBytes}

	var why tasks.Mismatch
	if err := call.Do(ctx, client, &why); err != nil || !why.Found() {
		return tasks.Mismatch{}, err
	}
	return tasks.Mismatch{Code: tasks.MismatchNoMount, Needs: shortLine(why.Needs), Detail: shortLine(why.Detail)}, nil
}

// shortLine shortens a worker's message to one line of limited length, since the master stores and
// displays it.
func shortLine(text string) string { return phrase.Shorten(phrase.Line(text), maxTextLength) }
