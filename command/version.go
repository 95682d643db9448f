package command

import (
	"fmt"
	"runtime"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// runVersion prints the version.
func runVersion(e *cmdutil.Env, asJSON *bool, _ []string) (int, error) {
	v := struct {
		Version string `json:"version"`
		Go      string `json:"go"`
		OS      string `json:"os"`
		Arch    string `json:"arch"`
	}{agentcmd.Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH}
	return cmdutil.ExitOK, e.Print(*asJSON, v, fmt.Sprintf("scagent %s (%s, %s/%s)\n", v.Version, v.Go, v.OS, v.Arch))
}
