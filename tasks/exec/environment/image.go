package environment

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/internal/processor"
)

// image is the unpacked image of an attempt.
type image struct {
	*rootfs.Image
	name string
	key  string

	variant *tasks.ImageVariant
	login   string // the result of loginOf

	hostDirs []sandbox.HostDir
	private  []string // from MountRules.Private
}

// release ends an attempt's use of the image. If the attempt failed, it marks the image as suspect,
// because files missing from it may be the cause.
func (img *image) release(out tasks.Outcome, remains *kept.Remains) {
	if out.Code != tasks.OK {
		img.Suspect()
	}
	remains.CleanUp(img.Release)
}

// openImage acquires the variant of an attempt's image that matches this platform. The caller must
// release it.
func (c *Cache) openImage(ctx context.Context, a *execution.Attempt) (*image, error) {
	if c.cfg.Images == nil {
		return nil, &process.Error{Code: tasks.Refused, Text: "this worker can't run images"}
	}

	variant := processor.VariantOf(a.Task.Image)
	if variant == nil {
		return nil, &failure{text: fmt.Sprintf("image %s wasn't built for %s; hint: build it with --platform %[2]s", a.Task.Image.Name, processor.Platform())}
	}
	if err := checkCommand(a.Task, variant); err != nil {
		return nil, err
	}

	hostDirs, err := c.cfg.Mounts.hostDirs(a.Task)
	if err != nil {
		return nil, err
	}

	unpacked, err := c.cfg.Images.Acquire(ctx, a, variant)
	if err != nil {
		return nil, err
	}

	img := &image{Image: unpacked, name: a.Task.Image.Name, key: c.cfg.Images.Key(variant), variant: variant}
	img.login = loginOf(a.Task, variant)
	img.hostDirs = hostDirs
	img.private = c.cfg.Mounts.Private
	return img, nil
}

func workInImage(host *workdir.Config) *workdir.Config {
	work := *host
	work.User = rootfs.Owner(host.User)
	work.Shortcut = nil                           // TMPDIR is /tmp
	if (work.User == nil) != (host.User == nil) { // the cached directories belong to root, but these tasks run as nobody
		work.Layouts = nil
	}
	return &work
}

// imageDefaults are the values, inside an image, of variables that would otherwise contain host
// paths.
var imageDefaults = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "TMPDIR=/tmp"}

// enter makes s run inside the image: it adds the image to s.Box and the image's variables to
// s.Env. Variables that the attempt sets take precedence.
func (img *image) enter(a *execution.Attempt, d *workdir.Dir, s *process.Spec) {
	s.Box.Image = &sandbox.Image{Name: img.name, Layers: img.Layers(), Scratch: d.ImageScratch()}
	s.Box.Image.HostDirs = img.hostDirs
	s.Box.Image.Private = img.private
	s.Box.Image.Caches = d.Caches()
	s.Box.Image.SharedCaches = d.SharedCaches()
	if img.Listing != nil {
		img.enterSnapshot(d, s.Box.Image)
	}

	if a.Task.Entrypoint {
		img.startAsBuilt(a.Task, s)
	}

	ofHost := []string{"LANG"} // the image may lack the host's locale
	if img.login != "" {
		s.Box.Image.Login = img.login
		ofHost = append(ofHost, sandbox.LoginVariables...)
	}
	for _, name := range ofHost {
		if !isOwnVariable(a, name) {
			s.Env = withoutVariable(s.Env, name)
		}
	}

	for _, entry := range slices.Concat(imageDefaults, img.variant.Env) {
		if name, _, ok := strings.Cut(entry, "="); ok && !isOwnVariable(a, name) {
			s.Env = append(withoutVariable(s.Env, name), entry)
		}
	}
}

// isOwnVariable reports whether the named variable is set by the task, by its resources or by
// scagent.
func isOwnVariable(a *execution.Attempt, name string) bool {
	_, ofTask := a.Task.Env[name]
	_, ofResources := a.Env[name]
	return ofTask || ofResources || strings.HasPrefix(name, "SCAGENT_")
}

func withoutVariable(env []string, name string) []string {
	return slices.DeleteFunc(env, func(entry string) bool { return strings.HasPrefix(entry, name+"=") })
}
