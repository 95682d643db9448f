package policy

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// The values of Policy.Images.
const (
	AllowImages   = "allow"
	RefuseImages  = "refuse"
	RequireImages = "require"
)

// anonymousSchemes are the schemes with which git uses neither the files nor the keys of the host.
var anonymousSchemes = []string{"https", "http", "git"}

// GitSchemes returns the URL schemes that the worker may clone from. An empty list allows any
// scheme. If the policy requires images, the default is limited to https, http and git, because the
// worker runs git outside the task's image.
func (p *Policy) GitSchemes() []string {
	if p.Images == RequireImages && len(p.Git.Schemes) == 0 {
		return slices.Clone(anonymousSchemes)
	}
	return p.Git.Schemes
}

// validateImages checks p.Images. If images are required, it also rejects settings that would still
// give tasks access to the host.
func (p *Policy) validateImages() error {
	switch p.Images {
	case "", AllowImages, RefuseImages:
		return nil
	case RequireImages:
	default:
		return fmt.Errorf("images is %.40q, expected allow, refuse or require", p.Images)
	}

	for _, s := range p.Git.Schemes {
		if !slices.Contains(anonymousSchemes, s) {
			return fmt.Errorf(`git: the scheme %s gives tasks access to this host's files or keys, which "images": "require" forbids; hint: remove one of the two`, s)
		}
	}
	if p.Git.Credentials != "" {
		return errors.New(`git: credentials let tasks use this host's logins, which "images": "require" forbids; hint: remove one of the two`)
	}
	if len(p.Dirs) > 0 {
		return errors.New(`dirs lets tasks run in this host's directories, which "images": "require" forbids; hint: remove one of the two, and list the directories for -mount in "mounts"`)
	}
	return nil
}

// checkImage applies Policy.Images.
//
// JavaScript and registered functions need no image. The engine for JavaScript has no way to open a file or
// to start a program. A registered function is code of the host's owner, not of the submitter.
func (p *Policy) checkImage(t *tasks.Task) error {
	if p.Images == RefuseImages && t.Image != nil {
		return &Refusal{ImageNotAllowed, "this worker doesn't allow images; hint: remove -image"}
	}
	if p.Images != RequireImages {
		return nil
	}

	runsPrograms := t.Kind != tasks.JS && t.Kind != tasks.Function
	switch {
	case t.Ship != "":
		return &Refusal{ImageRequired, "this worker runs programs only in images, so it can't run shipped binaries"}
	case t.Dir != "":
		return &Refusal{ImageRequired, "this worker runs programs only in images; hint: use -image instead of -dir"}
	case runsPrograms && t.Image == nil:
		return &Refusal{ImageRequired, "this worker runs programs only in images; hint: add -image"}
	}
	return nil
}
