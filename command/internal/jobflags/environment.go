package jobflags

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

// Environment says where on its worker a task runs, and with which variables.
type Environment struct {
	Dir   string
	Setup SetupOptions

	env         map[string]string // the variables that -env names
	envPatterns []string
	secretNames []string // of -secret-env
	ownHome     bool
	hostHome    bool
	image       imageOption
}

// UsesEntrypoint reports whether -entrypoint was given.
func (o *Environment) UsesEntrypoint() bool { return o.image.entrypoint }

func (o *Environment) setDir(dir string) error {
	o.Dir = dir
	if dir != "" && !filename.IsAbsSomewhere(dir) {
		return errors.New("expected an absolute path on the worker")
	}
	return nil
}

// inImageFlags defines the flags that need -image.
func (o *Environment) inImageFlags(f *cmdflag.Set) {
	f.Bool(&o.image.entrypoint, "entrypoint", "behave like docker run: pass the command to the image's ENTRYPOINT, start in its WORKDIR, and use -own-home. If you give -image without a command, this option is implied and the image's CMD runs")
	f.Add(cmdflag.FuncValue(o.addMount), "mount", "`DIR[:PATH]`: mount the worker's directory DIR read-only inside the image, at PATH if you give one; workers that lack DIR are skipped (repeatable)")
}

// addMount parses a -mount value, DIR[:PATH].
func (o *Environment) addMount(s string) error {
	dir, path, _ := strings.Cut(s, ":")
	if strings.Contains(path, ":") {
		return errors.New("expected DIR or DIR:PATH, without options; note: mounts are always read-only")
	}

	o.image.mounts = append(o.image.mounts, tasks.Mount{Dir: dir, Path: path})
	return tasks.CheckMounts(o.image.mounts)
}

// checkEnvironmentFlags rejects flags that make no sense for the kind of task, such as -mount
// without an image or -setup-copy without a setup.
func (o *Job) checkEnvironmentFlags() error {
	if o.hasTaskFile() { // the task file may supply the image or setup
		return nil
	}

	functions := o.Flags.Given("js", "func")
	inProject := o.Flags.Given("git", "py", "node")
	ofProgram := o.Flags.Given("own-home", "host-home", "secret-env")
	ofImage := o.Flags.Given("entrypoint", "mount")
	switch {
	case len(ofProgram) > 0 && len(functions) > 0:
		return fmt.Errorf("%s can't be used with %s, because the function has no home or environment; hint: run a command instead", ofProgram[0], functions[0])
	case o.hostHome && o.image.name != "":
		return errors.New("-host-home can't be used with -image, which hides the host's files; hint: mount the directory with -mount")
	case o.hostHome && o.ownHome:
		return errors.New("-host-home can't be used with -own-home")
	case len(ofImage) > 0 && o.image.name == "":
		return fmt.Errorf("%s needs -image", ofImage[0])
	case o.image.entrypoint && len(inProject) > 0:
		return fmt.Errorf("-entrypoint can't be used with %s, because it runs only a command or -file; hint: for the image's HOME, use -own-home", inProject[0])
	case o.Setup.copy && o.image.name != "":
		return errors.New("-setup-copy can't be used with -image, because tasks in an image always use an overlay")
	case o.Setup.Line == "":
		return o.checkWithoutSetup()
	}
	return nil
}

// checkWithoutSetup checks the flags of a task that has no setup.
func (o *Job) checkWithoutSetup() error {
	if given := o.Flags.Given("setup-timeout", "setup-copy"); len(given) > 0 {
		return fmt.Errorf("%s needs -setup", given[0])
	}
	return nil
}

// setEnvironment applies the environment flags to t, on top of any values from a -task file.
func (o *Environment) setEnvironment(t *tasks.Task) {
	t.SetVariables(o.Variables())
	t.Dir = cmp.Or(o.Dir, t.Dir)
	t.OwnHome = t.OwnHome || o.ownHome
	t.HostHome = t.HostHome || o.hostHome
	t.Entrypoint = t.Entrypoint || o.image.entrypoint
	t.Mounts = append(t.Mounts, o.image.mounts...)
}
