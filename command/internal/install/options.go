package install

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/scagent/scagent/command/internal/render"
)

// optionRules decide which options the agent of a host gets.
type optionRules struct {
	given []string // the options after "--"; nil if there was no "--"
	pool  []string // the options for joining this host's pool
	guest bool     // add -guest
}

// forNewHost returns the options for a host without a service.
func (r *optionRules) forNewHost() []string {
	if r.given != nil {
		return r.withGuest(r.given)
	}
	return r.withGuest(r.pool)
}

// forHost returns the options that the agent on a host should get. before contains the options of
// the service that is already installed there, or is nil if they are unknown.
func (r *optionRules) forHost(f hostFacts) (options, before []string, err error) {
	isOfPackage := f.packaged && f.as != "user" // newPlan rejects such a host
	if f.installed == "" || isOfPackage {
		return r.forNewHost(), nil, nil
	}

	before, err = installedOptions(f.installed)
	if r.given != nil {
		return r.forNewHost(), before, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("can't keep the installed agent's options: %w; hint: list the options after --, or end the command with -- for none", err)
	}

	options = before
	if !f.hasSecret {
		options = r.withJoin(options)
	}
	return r.withGuest(options), before, nil
}

// withJoin adds the pool's -join to the existing options of a host that is getting its first
// secret. (r.pool contains -join only if the pool has a secret.) It leaves the options unchanged if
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

	if !r.Up {
		return options
	}
	return options + " (" + cmp.Or(render.Prefixed("tasks run as user ", r.RunAs), "the agent runs no tasks") + ")"
}
