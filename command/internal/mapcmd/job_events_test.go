package mapcmd_test

import (
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

// Some tests of this package run whole command lines.
func init() { cmdtest.Run = command.Run }
