package function

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/gocall"
)

// ownPrefix is the prefix of the names that are reserved for scagent.
const ownPrefix = "scagent."

// The functions that every agent has.
const (
	Noop = ownPrefix + "noop" // accepts anything, returns null
	Echo = ownPrefix + "echo" // returns its argument, or the list of its arguments
)

func noop(context.Context, []byte, tasks.Encoding) ([]byte, error) { return nil, nil }

// echo returns one argument unchanged, and several as a list. In msgpack there is always one
// argument.
func echo(_ context.Context, args []byte, enc tasks.Encoding) ([]byte, error) {
	if enc != tasks.JSON || len(args) == 0 {
		return args, nil
	}

	var list []json.RawMessage
	if err := json.Unmarshal(args, &list); err != nil {
		return nil, &gocall.BadArgsError{Err: err}
	}
	if len(list) == 1 {
		return list[0], nil
	}
	return args, nil
}

// IsUsers reports whether name belongs to a user's function rather than to one of the agent's
// built-in ones.
func IsUsers(name string) bool { return !strings.HasPrefix(name, ownPrefix) }
