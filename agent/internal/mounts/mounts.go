// Package mounts asks a worker whether it can mount the directories of a task, and answers that question.
package mounts

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/scagent/scagent/tasks"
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

// ServeHTTP answers a master. The route has checked its right to submit.
func (check Check) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	answer(w, r, tasks.CheckMounts, check)
}

func answer[Question any](w http.ResponseWriter, r *http.Request, validate func(Question) error, check func(Question) tasks.Mismatch) {
	if r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != "" {
		http.Error(w, "this route does not serve browsers", http.StatusForbidden)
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

	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(check(question)) // an error means that the client is gone
}

// Ask returns the result of another node's Check. The hosts of client are node ids.
func Ask(ctx context.Context, client *http.Client, node string, mounts []tasks.Mount) (tasks.Mismatch, error) {
	return ask(ctx, client, "http://"+node+Path, mounts)
}

func ask(ctx context.Context, client *http.Client, url string, question any) (tasks.Mismatch, error) {
	body, err := json.Marshal(question)
	if err != nil {
		return tasks.Mismatch{}, err
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return tasks.Mismatch{}, err
	}
	req.Close = true

	res, err := client.Do(req)
	if err != nil {
		return tasks.Mismatch{}, err
	}
	defer res.Body.Close()

	if res.StatusCode != http.StatusOK {
		return tasks.Mismatch{}, fmt.Errorf("the worker responded with %s", res.Status)
	}

	var why tasks.Mismatch
	if err := json.NewDecoder(io.LimitReader(res.Body, maxAnswerBytes)).Decode(&why); err != nil || !why.Found() {
		return tasks.Mismatch{}, err
	}
	return tasks.Mismatch{Code: tasks.MismatchNoMount, Needs: shortLine(why.Needs), Detail: shortLine(why.Detail)}, nil
}

// shortLine bounds a text of a worker, which the master stores and shows.
func shortLine(text string) string { return tasks.Shorten(tasks.Line(text), maxTextLength) }
