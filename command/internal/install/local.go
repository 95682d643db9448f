package install

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// localHost is the name of this machine in the output.
const localHost = "localhost"

// checkLocalSystem returns an error unless scagent can install a service on the system goos.
func checkLocalSystem(goos string) error {
	switch goos {
	case "linux":
		return nil
	case "darwin":
		return errors.New("scagent manages services only with systemd and OpenRC; hint: to use launchd, see docs/operate/macos.md")
	}
	return errors.New("scagent manages services only with systemd and OpenRC; hint: have this system run \"scagent agent\" at boot, see docs/reference/platforms.md")
}

// chooseLocalPool makes a service on this machine use the user's pool, jobs and variables.
// The agent finds or creates the default secret itself, so that stays replaceable.
func (in *installer) chooseLocalPool(e *cmdutil.Env, o *installOptions, source *secret.Source) (err error) {
	in.home = source.Env
	if in.options.open, err = prefersOpen(source); err != nil {
		return err
	}
	if o.secretFile != "" {
		if in.secret, err = loadSecret(o.secretFile, true); err != nil {
			return err
		}
	}
	return in.options.inherit(e, o)
}

// checkLocalHost returns an error if the service can't run on this machine, or not yet.
func (in *installer) checkLocalHost(f *hostFacts) error {
	const background = "; hint: or keep an agent running until the next reboot with: nohup scagent agent >scagent.log 2>&1 </dev/null &"
	switch {
	case f.manager == "" && f.as == "user":
		return errors.New("can't reach a systemd for this user" +
			"; hint: log in directly rather than with su, or install root's service with: sudo scagent install" + background)
	case f.manager == "":
		return errors.New(`found neither systemd nor OpenRC; hint: have your init system run "scagent agent"` + background)
	case f.isRunning:
		return nil
	}

	// Beside a running agent, the service would get another identity, and none of the jobs.
	a, err := in.home.Find()
	isInTheWay := err == nil && a.UID == in.home.UID && cmp.Or(a.Program, home.Command) == home.Command
	if !isInTheWay {
		return nil
	}
	return fmt.Errorf("your agent %q (pid %d) is already running outside the service"+
		"; hint: stop it with Ctrl-C or \"scagent leave\", then run this again, and the service takes over its jobs"+
		"; hint: if it has options, list them after --", a.Name, a.Pid)
}
