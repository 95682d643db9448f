package environment_test

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/runner/cmdrun"
	"github.com/scagent/scagent/tasks/runner/file"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// appLayer returns a layer with accounts and an entry script.
func appLayer() []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for name, text := range map[string]string{
		"etc/passwd": "broken\nroot:x:0:0::/root:/bin/sh\napp:x:1000:50::/home/app:/bin/sh",
		"etc/group":  "root:x:0:\nstaff:x:50:\n",
		"app/entry":  "#!/bin/sh\necho $PWD $HOME \"$@\"",
	} {
		w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(text))})
		io.WriteString(w, text)
	}
	w.Close()
	return b.Bytes()
}

// builtCase is a task in an image with a shell and appLayer.
type builtCase struct {
	name  string
	image tasks.ImageVariant
	task  tasks.Task
	want  string // the standard output, and then the text of the outcome
}

func runBuiltCases(t *testing.T, cases []builtCase) {
	if why := sandbox.ProbeImage(t.TempDir(), rootfs.Owner(nil).InBox()); why != nil {
		t.Skip(why)
	}

	images := rootfs.New(rootfs.Config{Dir: filepath.Join(t.TempDir(), "images")})
	defer images.Close()
	r := newRig(t, func(cfg *environment.Config) {
		cfg.RunProgram = nil
		cfg.Images = images
	})
	work := workdir.Config{Environments: r.Cache}

	var layers []tasks.Content
	blobs := map[string][]byte{}
	for _, layer := range [][]byte{shellLayer(t), appLayer()} {
		hash := fmt.Sprintf("%x", sha256.Sum256(layer))
		blobs[hash] = layer
		layers = append(layers, tasks.Content{Blob: hash, Size: int64(len(layer))})
	}

	for _, c := range cases {
		c.image.Platform = tasks.Platform
		c.image.Layers = layers
		c.task.Image = &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{c.image}}

		run := file.New(work).Run
		if c.task.Kind != tasks.File {
			c.task.Kind = tasks.Command
			run = cmdrun.New(work).Run
		}

		var stdout bytes.Buffer
		a := r.attempt("")
		a.Task = &c.task
		a.Stdout = &stdout
		a.Open = func(_ context.Context, layer *tasks.Content) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(blobs[layer.Blob])), nil
		}

		out := run(t.Context(), a)
		if got := strings.TrimSpace(stdout.String() + out.Text); got != c.want {
			t.Errorf("%s: got %q, want %q; standard error: %s", c.name, got, c.want, a.Stderr)
		}
	}
}

func TestEntrypointRunsAnImageAsItWasBuilt(t *testing.T) {
	app := tasks.ImageVariant{Entrypoint: []string{"./entry", "first"}, Cmd: []string{"default"}, WorkDir: "/app"}
	pwd := []string{"sh", "-c", "pwd"}
	bare := tasks.Task{Entrypoint: true}
	script := tasks.Task{Entrypoint: true, Kind: tasks.File, Name: "job", Content: &tasks.Content{Inline: []byte("#!/bin/sh\npwd")}}

	runBuiltCases(t, []builtCase{
		{"no command", app, bare, "/app /root first default"},
		{"command", app, tasks.Task{Entrypoint: true, Argv: []string{"own"}}, "/app /root first own"},
		{"shell line", app, tasks.Task{Entrypoint: true, Shell: "own"}, "/app /root first /bin/sh -c own"},
		{"file", tasks.ImageVariant{Entrypoint: []string{"sh", "-c", `echo entered; "$@"`, "sh"}, Cmd: app.Cmd}, script, "entered\n/"},
		{"setup", app, tasks.Task{Entrypoint: true, Setup: &tasks.Setup{Line: `echo " $PWD" >>/app/entry`}}, "/app /root first default /task"},
		{"removed ENTRYPOINT", tasks.ImageVariant{Entrypoint: []string{""}, Cmd: pwd}, bare, "/"},
		{"missing WORKDIR", tasks.ImageVariant{Cmd: pwd, WorkDir: "/new/dir"}, bare, "/new/dir"},
		{"nothing to run", tasks.ImageVariant{}, bare, "the image app has no ENTRYPOINT or CMD; hint: add a command to run"},
		{"output elsewhere", tasks.ImageVariant{}, tasks.Task{Entrypoint: true, Shell: ">out", Outputs: []string{"out"}, PackOutputs: true},
			`output "out" was not made; hint: write outputs to /task, because the program ran in the image's WORKDIR`},
		{"not found", tasks.ImageVariant{}, tasks.Task{Entrypoint: true, Shell: "tool"}, "exit status 127"},
		{"without the option", app, tasks.Task{Shell: "echo $PWD $HOME; tool"}, "/task /task\nexit status 127; hint: " + phrase.EntrypointAdvice},
	})
}

func TestOwnHomeInAnImageIsThatOfItsUser(t *testing.T) {
	user := func(name string) tasks.ImageVariant { return tasks.ImageVariant{User: name} }
	home := tasks.Task{OwnHome: true, Shell: "echo $PWD $HOME"}
	names := tasks.Task{OwnHome: true, Shell: "IFS=: read group rest </etc/group; echo $USER $group $HOME"}
	installs := tasks.Task{OwnHome: true, Setup: &tasks.Setup{Line: "echo $HOME >~/made"}, Shell: "read made <~/made; echo $made"}
	withHome := tasks.ImageVariant{Env: []string{"HOME=/image"}}

	runBuiltCases(t, []builtCase{
		{"root", user(""), home, "/task /root"},
		{"name", user("app"), names, "app staff /home/app"},
		{"ids", user("1000:50"), names, "app staff /home/app"},
		{"no entry", user("4321"), home, "/task /"},
		{"ENV", withHome, home, "/task /image"},
		{"-env", withHome, tasks.Task{OwnHome: true, Shell: home.Shell, Env: map[string]string{"HOME": "/own"}}, "/task /own"},
		{"setup", user("1000"), installs, "/home/app"},
		{"same setup of another user", user("root"), installs, "/root"},
		{"same setup without the option", user("root"), tasks.Task{Setup: installs.Setup, Shell: installs.Shell}, "/task"},
	})
}
