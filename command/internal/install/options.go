package install

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/render"
)

// optionRules decide which options the agent of a host gets.
type optionRules struct {
	given []string // the options after "--"; nil if there was no "--"
	pool  []string // the options for joining this host's pool
	guest bool     // add -guest
	open  bool     // this host's pool is open, so add -open

	// These come from the user's shell, and are only for this machine.
	inherited [][]string // options, each as its flag and any value
	variables variables
}

// forNewHost returns the options for a host without a service.
func (r *optionRules) forNewHost() []string {
	options := r.pool
	if r.given != nil {
		options = r.given
	}

	return r.withGuest(slices.Concat(options, slices.Concat(r.inherited...)))
}

// forHost returns the options that the agent on a host should get. before contains the options of
// the service that is already installed there, or is nil if they are unknown.
func (r *optionRules) forHost(f hostFacts) (options, before []string, err error) {
	isOfPackage := f.packaged && f.as != "user" // newPlan rejects such a host
	if f.installed == "" || isOfPackage {
		return r.forNewHost(), nil, nil
	}

	before, err = f.installedOptions()
	if r.given != nil {
		return r.forNewHost(), before, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("can't keep the installed agent's options: %w; hint: list the options after --, or end the command with -- for none", err)
	}

	options = before
	hasOwnPool := f.secret.isShared() || namesOtherSecret(&f, options) || f.variables[agentcmd.EnvName("join")] != ""
	if !hasOwnPool && !f.isSetOpen && !isOpen(options) {
		options = r.withJoin(options)
	}
	return r.withGuest(options), before, nil
}

// withJoin adds the pool's -join to the existing options of a host that is getting its first
// shared secret. (r.pool contains -join only if the pool has a secret.) It leaves the options unchanged if
// they may refer to another pool.
func (r *optionRules) withJoin(options []string) []string {
	kept, err := parseAgentOptions(options)
	if err != nil {
		return options
	}

	pool, _ := parseAgentOptions(r.pool) // joinOptions made them, so they are valid
	if len(pool.Join) == 0 || len(kept.Join) > 0 || kept.Cluster != pool.Cluster || kept.NamesConfig() {
		return options
	}
	return slices.Concat(options, []string{"-join", pool.Join[0]})
}

// withOpen adds -open if this host's pool is open. It doesn't open a host that shares a secret, nor
// a service with any secret unless the user replaces its options. The note then says so.
func (r *optionRules) withOpen(f hostFacts, options []string) (_ []string, note string) {
	if !r.open || f.isSetOpen || hasFlag(options, "open", "insecure", "secret-file") {
		return options, ""
	}

	keepsPrivateService := f.secret.exists && f.installed != "" && r.given == nil
	if f.secret.isShared() || keepsPrivateService {
		return options, "it has a secret, so it isn't in this host's open pool"
	}
	return slices.Concat(options, []string{"-open"}), ""
}

// isOpen reports whether these options ask for an agent without a secret.
func isOpen(options []string) bool {
	o, err := parseAgentOptions(options)
	return err == nil && (o.Open || o.Insecure)
}

// namesOtherSecret reports whether these options make the agent ignore the file that install writes.
func namesOtherSecret(f *hostFacts, options []string) bool {
	o, err := parseAgentOptions(options)
	return err == nil && o.SecretFile != "" && f.absolute(o.SecretFile) != f.absolute(f.secret.file)
}

// hasFlag reports whether the agent options set one of the flags.
func hasFlag(options []string, names ...string) bool {
	f := agentFlags(&agentcmd.Options{})
	_, _ = f.Parse(options) // the flags before an invalid one still count
	return len(f.Given(names...)) > 0
}

func (r *optionRules) withGuest(options []string) []string {
	if !r.guest || isGuest(options) {
		return options
	}
	return slices.Concat(options, []string{"-guest"})
}

// settings returns a message that says whether the agent's options were kept or changed, and which
// user runs its tasks. It returns "" if there is nothing to say.
func (r *installed) settings() string {
	list := func(options []string) string { return cmp.Or(shellLine(options), "none") }
	isKnown := r.OptionsBefore != nil

	var options string
	switch {
	case isKnown && !slices.Equal(r.OptionsBefore, r.Options):
		options = fmt.Sprintf("options changed from %s to %s", list(r.OptionsBefore), list(r.Options))
	case !r.Up:
		return ""
	case isKnown:
		options = "options kept: " + list(r.Options)
	default:
		options = "options: " + list(r.Options)
	}

	if r.Up {
		options += " (" + cmp.Or(render.Prefixed("tasks run as user ", r.RunAs), "the agent runs no tasks") + ")"
	}
	return options + describeVariables(r.variables, r.variablesBefore)
}
