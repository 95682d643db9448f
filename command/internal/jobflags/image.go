package jobflags

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/image"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

// imageOption is the state of -image.
type imageOption struct {
	name    string
	source  *image.Source // OpenImage sets it
	fetched *tasks.Image  // created by OpenImage, filled in by FetchImage; shared by all tasks
	line    *pullLine     // FetchImage sets it on a terminal

	include, exclude []string // -image-in and -image-exclude, for -image mine

	entrypoint bool
	mounts     []tasks.Mount
}

// ImageFlag defines -image, and the flags that choose its files.
func (o *Environment) ImageFlag(f *cmdflag.Set) {
	f.Text(&o.image.name, "image", "`mine|REF|FILE.tar`: run with this host's programs (mine), or in a container image from a registry or from docker save. scagent fetches the image once, on this host and with your credentials. Workers need Linux, but not Docker or access to the registry")
	o.mineFlags(f)
}

// ImageName returns the value of -image.
func (o *Environment) ImageName() string { return o.image.name }

// SendsPrograms reports whether the job uses -image mine, a snapshot of this host's programs.
func (o *Environment) SendsPrograms() bool { return image.IsMine(o.image.name) }

// CheckImage validates -image, and rejects flags that conflict with it.
func (o *Job) CheckImage() error {
	if err := o.checkMine(); err != nil || !o.Flags.IsSet("image") {
		return err
	}

	switch functions := o.Flags.Given("js", "func"); {
	case o.image.name == "":
		return errors.New(`-image is empty: expected "mine", an image in a registry, or a file`)
	case len(functions) > 0:
		return fmt.Errorf("-image can't be used with %s, because the function runs inside the agent; hint: run a command instead", functions[0])
	case o.Flags.IsSet("dir"):
		return errors.New("-image can't be used with -dir, because it hides the worker's directories; hint: upload files with -in")
	case o.NeedsGPU():
		return errors.New("-image can't be used with -need gpu, because tasks in an image can't use a GPU; hint: install your programs with -setup, or add -env PATH if the workers have them at the same path")
	}
	return nil
}

// OpenImage parses the value of -image, and returns an empty image that FetchImage fills in later.
// It returns nil if the flag wasn't given.
func (o *Environment) OpenImage() (_ *tasks.Image, err error) {
	if o.image.name == "" {
		return nil, nil
	}

	o.image.fetched = &tasks.Image{}
	o.image.source, err = image.Parse(o.image.name)
	return o.image.fetched, err
}

// setImage gives a task the image of -image.
func (o *Environment) setImage(t *tasks.Task) error {
	image, err := o.OpenImage()
	if image != nil {
		t.Image = image
	}
	return err
}

// FetchImage fills in the image that OpenImage returned, for the platforms of the matching workers.
// Unless this is a dry run, it also uploads the layers to the agent.
func (o *Job) FetchImage(ctx context.Context, e *cmdutil.Env, c *client.Client) error {
	source := o.image.source
	if source == nil {
		return nil
	}

	platforms, err := c.Platforms(ctx, o.Target)
	if err != nil {
		return err
	}

	if e.ErrTerminal && !e.Quiet {
		line := &pullLine{to: e.Stderr}
		line.draw("scagent: reading the image")
		defer line.clear()
		o.image.line = line
		source.Progress = line.update
	}

	if o.SendsPrograms() {
		source.Mine = o.mineOptions(e)
		source.Mine.Progress = o.freezeProgress(ctx, e, c)
	}

	var layers api.LayerStore
	if !o.DryRun {
		layers = c
	}
	fetched, err := platforms.Fetch(func(wanted []string) (*tasks.Image, error) { return source.Fetch(ctx, wanted, layers) })
	if err != nil {
		return err
	}
	*o.image.fetched = *fetched
	return nil
}

// pullEvery is the time between two updates of a pullLine.
const pullEvery = 100 * time.Millisecond

// pullLine shows the progress of -image on a terminal.
type pullLine struct {
	to    io.Writer
	drawn time.Time // when the line was last updated
}

func (l *pullLine) update(p image.Progress) {
	if time.Since(l.drawn) < pullEvery {
		return
	}

	l.drawn = time.Now()
	l.draw(fmt.Sprintf("scagent: fetching the image: %d of %d layers, %s of %s", p.LayersDone, p.Layers, humanize.Bytes(uint64(p.BytesDone)), humanize.Bytes(uint64(p.Bytes))))
}

// clear erases the line, or the snapshot's progress bar if that has replaced it. l may be nil.
func (l *pullLine) clear() {
	if l != nil {
		l.draw("")
	}
}

// draw replaces the line.
func (l *pullLine) draw(text string) { fmt.Fprintf(l.to, "\r%s\x1b[K", text) }

// NeedsGPU reports whether -need asks for a GPU. Such a task can't run in an image.
func (o *Job) NeedsGPU() bool { return o.need[tasks.GPU] > 0 }
