package command

import "github.com/scagent/scagent/command/internal/cmdutil"

// Env is the environment of a command: its streams, its variables and its terminal.
type Env = cmdutil.Env

// NewEnv returns the Env of this process.
func NewEnv() *Env { return cmdutil.NewEnv() }
