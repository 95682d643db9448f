package install

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// UninstallCommand is "scagent uninstall".
var UninstallCommand = cmdutil.WithOptions(uninstallFlags, runUninstall)

// uninstallParallel is how many hosts uninstall works on at once.
const uninstallParallel = 8

// uninstallOptions are the arguments of uninstall. It needs no -prefix, because the service says
// where the binary is.
type uninstallOptions struct {
	targets
}

func uninstallFlags(o *uninstallOptions, f *cmdflag.Set) {
	o.targets.define(f)
	f.Finish = o.targets.check
}

// uninstallSteps defines the shell functions that the script for uninstalling calls.
//
//go:embed uninstallsteps.sh
var uninstallSteps string

// runUninstall removes what install has put on this machine or on other hosts.
func runUninstall(e *cmdutil.Env, o *uninstallOptions, _ []string) (int, error) {
	ctx, stop := e.Interruptible(context.Background())
	defer stop()

	sh, hosts, err := o.open(e)
	if err != nil {
		return 0, err
	}

	var mu sync.Mutex // guards status and standard output
	status := cmdutil.ExitOK
	unwritten := cmdutil.InParallel(len(hosts), uninstallParallel, func(i int) error {
		summary, err := uninstall(ctx, sh, hosts[i])
		mu.Lock()
		defer mu.Unlock()

		if err != nil {
			status = cmdutil.ExitFailed
			return e.Write(describeFailure(hosts[i], err.Error(), logOf(err)))
		}
		return e.Write(printable.Text(hosts[i]+": "+summary) + "\n")
	})
	if len(unwritten) > 0 {
		return 0, unwritten[0]
	}
	return status, nil
}

// uninstall removes the service and the binary from one host. It returns a sentence about what it
// has removed and kept.
func uninstall(ctx context.Context, sh *shell, host string) (string, error) {
	f, err := sh.look(ctx, host, defaultPrefix)
	if err != nil {
		return "", err
	}

	service := cmp.Or(f.sharedUnit, f.installed)
	isOnlyElsewhere := f.hasOtherMachines && f.variables == nil && !f.isRunning
	isOurs := strings.Contains(service, installedMark) && !isOnlyElsewhere
	switch {
	case isOurs && f.manager == "":
		return "", errors.New("can't reach the service manager, so nothing was removed; hint: log in directly rather than with su")
	case isOurs:
	case f.packaged:
		return "", errors.New("scagent was installed as a package; hint: remove it with the package manager")
	case f.installed != "" && !isOnlyElsewhere:
		return "", errors.New("its service wasn't installed by \"scagent install\", so nothing was removed")
	case f.as == "user" && f.hasRootService:
		return "", errors.New("the service belongs to root; hint: run this on that host: sudo scagent uninstall")
	default:
		return "no service is installed, so nothing was removed", nil
	}

	script := fmt.Sprintf("{\nas=%s manager=%s\n%sremove_service %s %s\n", f.as, f.manager, uninstallSteps, f.serviceFile(), f.variablesFile())
	summary := "removed the service"

	bin := installedBinary(service)
	switch {
	case bin == "": // somebody has edited the service
	case f.packaged && bin == "/usr/bin/scagent": // the package has replaced it
	case f.hasOwnBinary():
		summary += ", but not " + f.absolute(bin) + ", which was there before it"
	default:
		script += "rm -f " + bin + "\n"
		summary += " and " + f.absolute(bin)
	}

	out, err := sh.run(ctx, host, f.shell(), strings.NewReader(script+"} </dev/null\n"))
	if err != nil {
		return "", err
	}

	if strings.Contains(out, "scagent-install shared") {
		summary = "removed the service from this machine, but not the unit and the binary, which the machines in " +
			f.absolute(machinesDir) + " still use"
	}
	return summary + "; " + describeKept(&f), nil
}

// describeKept says where the jobs and the secret of an installed service are.
func describeKept(f *hostFacts) string {
	jobs := "/var/lib/scagent"
	if f.as == "user" {
		jobs = path.Join(cmp.Or(f.environment["XDG_STATE_HOME"], ".local/state"), "scagent")
	}
	secretFile := render.If(f.secret.exists, f.secret.file)

	options, _ := f.installedOptions() // nil if they are unreadable
	if o, err := parseAgentOptions(options); err == nil {
		jobs = cmp.Or(o.StateDir, jobs)
		secretFile = cmp.Or(o.SecretFile, secretFile)
	}

	kept := "kept the jobs in " + f.absolute(jobs)
	if secretFile != "" {
		kept += " and the secret in " + f.absolute(secretFile)
	}
	return kept
}
