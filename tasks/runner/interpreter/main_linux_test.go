package interpreter_test

import (
	"os"
	"testing"

	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) {
	helpers := map[string]func() int{sandbox.Name: process.SandboxMain, rootfs.Name: rootfs.Main, process.LimitedName: process.LimitedMain}
	helper.Serve(helpers)
	helper.Offer(helpers)
	os.Exit(suite.Run(m))
}
