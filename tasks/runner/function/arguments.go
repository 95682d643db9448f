package function

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// Arguments returns the arguments as a Handler takes them.
func Arguments(ctx context.Context, a *execution.Attempt) ([]byte, tasks.Encoding, error) {
	packed, err := Packed(ctx, a)
	if packed != nil || err != nil {
		return packed, tasks.Msgpack, err
	}

	args, err := JSONArgs(ctx, a)
	return list(args), tasks.JSON, err
}

// Packed returns the task's arguments in msgpack, or nil if they are in JSON. Arguments that were
// too large to include in the task are fetched from its Content.
func Packed(ctx context.Context, a *execution.Attempt) ([]byte, error) {
	if a.Task.Content == nil || a.Task.ArgInBlob {
		return a.Task.Packed, nil
	}
	return fetchArguments(ctx, a)
}

// JSONArgs returns the task's arguments if they are in JSON. An argument that was too large to
// include in the task is fetched from its Content.
func JSONArgs(ctx context.Context, a *execution.Attempt) ([]json.RawMessage, error) {
	if !a.Task.ArgInBlob {
		return a.Task.Args, nil
	}

	b, err := fetchArguments(ctx, a)
	return []json.RawMessage{b}, err
}

func fetchArguments(ctx context.Context, a *execution.Attempt) (b []byte, err error) {
	if size := a.Task.Content.Size; size > tasks.MaxLargeValueBytes {
		return nil, fmt.Errorf("the arguments of %s are too large: %d bytes, and the limit is %d", a.Task.Name, size, tasks.MaxLargeValueBytes)
	}

	r, err := a.Open(ctx, a.Task.Content)
	if err == nil {
		defer r.Close()
		b, err = io.ReadAll(r)
	}
	if err != nil {
		return nil, fmt.Errorf("arguments of %s: %w", a.Task.Name, err)
	}
	return b, nil
}

// list returns the arguments as one JSON list, or nil if there are none.
func list(args []json.RawMessage) []byte {
	if len(args) == 0 {
		return nil
	}

	var b []byte
	for _, arg := range args {
		b = append(append(b, ','), arg...)
	}

	b[0] = '[' // in place of the first comma
	return append(b, ']')
}
