package install

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// dryRun returns a shell script with the commands that install would run on hosts. It assumes that
// scagent isn't installed there yet.
func (in *installer) dryRun(hosts []string) string {
	var b strings.Builder
	b.WriteString(`# These commands are for a host with systemd and no scagent yet. On other hosts, install skips the steps
# that are already done. For the files that it writes, see: scagent help install
`)
	if in.options.given == nil {
		b.WriteString("# A host that already has the service keeps its options instead of the ones below.\n")
	}

	p := in.programs[0]
	b.WriteString(describeChoice(in.programs))

	var change secretChange
	if in.secret != nil {
		change = in.secret.asNewPool(in.secret.placeholder())
	}

	ssh := func(line string) string { // line has no characters that are special in double quotes
		return shellLine(slices.Concat(in.ssh, sshOptions)) + ` "$host" "` + line + `"`
	}

	fmt.Fprintf(&b, `
# Print each host's system and what is already installed.
for host in %s; do
%s <<'LOOK'
%sLOOK
done
`, shellLine(hosts), ssh("sh"), in.lookScript(in.prefix))

	for _, as := range []string{"root", "sudo"} {
		those := slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return likelyUser(h) != as })
		if len(those) == 0 {
			continue
		}

		f := hostFacts{as: as, manager: systemd, secret: hostSecret{file: "/etc/scagent/secret"}}
		options, _ := in.options.withOpen(f, in.options.forNewHost())
		pl, err := newPlan(f, p, in.prefix, change, options, nil)
		if err != nil { // only happens if a package is installed
			return err.Error()
		}

		fmt.Fprintf(&b, `
# Upload the binary, then install it and start the agent.
for host in %s; do
%s
%s <<'INSTALL'
%sINSTALL
done
`, shellLine(those), p.asInputOf(ssh(pl.upload())), ssh(pl.shell()), pl.script())
	}
	return b.String()
}

// localDryRun returns a shell script with the commands that install would run on this machine.
func (in *installer) localDryRun(ctx context.Context) (string, error) {
	pl, p, err := in.planFor(ctx, &installed{Host: localHost})
	if err != nil {
		return "", err
	}
	if pl.change.text != "" {
		pl.change.text = in.secret.placeholder()
	}
	pl.settings.hideSecrets()

	upload := render.If(pl.newProgram, p.asInputOf(pl.upload())+"\n")
	return fmt.Sprintf("cd %s\n%ssh <<'INSTALL'\n%sINSTALL\n", tasks.QuoteWord(in.dir), upload, pl.script()), nil
}

// placeholder returns the line that stands for the secret in a dry run.
func (s *poolSecret) placeholder() string {
	return "(the secret in " + printable.Text(s.file) + ")\n"
}

// likelyUser guesses from the name of a host how commands will run there: as root or with sudo.
func likelyUser(host string) string {
	user, _, named := strings.Cut(strings.TrimPrefix(host, "ssh://"), "@")
	isRoot := user == "root"
	if !named {
		isRoot = os.Geteuid() == 0
	}

	if isRoot {
		return "root"
	}
	return "sudo"
}
