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
	if r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != "" {
		http.Error(w, "this route does not serve browsers", http.StatusForbidden)
		return
	}

	var mounts []tasks.Mount
	if err := json.NewDecoder(io.LimitReader(r.Body, maxRequestBytes)).Decode(&mounts); err != nil {
		http.Error(w, "want a JSON list of mounts", http.StatusBadRequest)
		return
	}
	if err := tasks.CheckMounts(mounts); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(check(mounts)) // an error means that the client is gone
}

// Ask returns the result of another node's Check. The hosts of client are node ids.
func Ask(ctx context.Context, client *http.Client, node string, mounts []tasks.Mount) (tasks.Mismatch, error) {
	body, err := json.Marshal(mounts)
	if err != nil {
		return tasks.Mismatch{}, err
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+node+Path, bytes.NewReader(body))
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
		return tasks.Mismatch{}, fmt.Errorf("the worker answers %s", res.Status)
	}

	var why tasks.Mismatch
	if err := json.NewDecoder(io.LimitReader(res.Body, maxAnswerBytes)).Decode(&why); err != nil || !why.Found() {
		return tasks.Mismatch{}, err
	}
	return tasks.Mismatch{Code: tasks.MismatchNoMount, Needs: shortLine(why.Needs), Detail: shortLine(why.Detail)}, nil
}

// shortLine bounds a text of a worker, which the master stores and shows.
func shortLine(text string) string { return tasks.Shorten(tasks.Line(text), maxTextLength) }
