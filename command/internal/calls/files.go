package calls

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/store/blob"
)

// maxArgsBytes limits the total size of a call's arguments, so that the rest of the task still fits
// within the size limit for a task.
const maxArgsBytes = tasks.MaxValueBytes

// renewEvery is how often uploads are renewed. It is well below the time for which the agent keeps
// an upload that no task refers to.
const renewEvery = blob.Grace / 3

// files uploads the files that calls need, and keeps them from expiring on the agent. Only renew
// may run concurrently with the other methods.
type files struct {
	client  *client.Client
	builder *taskbuild.Builder
	exclude []string

	common *tasks.Task              // the template for the tasks of all later calls
	own    map[string]tasks.Content // the uploaded files of individual calls, by local path

	mu     sync.Mutex     // guards needed
	needed map[string]int // reference counts of the uploads that later calls may use, by hash
	layers []string       // hashes of the image's layers; constant

	hasPacks bool // the image is a snapshot; constant
}

// newFiles returns a files that takes ownership of everything s has uploaded so far.
func newFiles(s *sender.Sender, exclude []string) *files {
	common := &s.Builder.Task
	f := &files{
		client:  s.Client,
		builder: s.Builder,
		exclude: exclude,
		common:  common,
		own:     map[string]tasks.Content{},
		needed:  map[string]int{},
	}

	f.keep(s.Builder.TakeUploads()...)

	f.hasPacks = common.Image.IsSnapshot()
	if common.Image != nil {
		for _, variant := range common.Image.Variants {
			for _, layer := range variant.Layers {
				f.layers = append(f.layers, layer.Blob)
			}
		}
	}
	return f
}

// taskOf returns a task with the arguments, the variables and the files of a call.
func (f *files) taskOf(ctx context.Context, r *request) (*tasks.Task, error) {
	size := 0
	for _, arg := range r.Args {
		size += len(arg)
	}
	if size > maxArgsBytes {
		return nil, fmt.Errorf("the arguments are %d bytes, but the limit is %d; hint: upload large data as a file", size, maxArgsBytes)
	}

	t := *f.common
	t.Args = r.Args
	if r.Outputs != nil {
		t.Outputs = r.Outputs
		t.PackOutputs = true
	}
	item := taskbuild.Item{Task: &t, Defaults: r.Env}

	for _, name := range slices.Sorted(maps.Keys(r.Files)) {
		content, err := f.upload(ctx, name, r.Files[name])
		if err != nil {
			return nil, err
		}
		item.Contents = append(item.Contents, tasks.Input{Name: name, Content: content})
	}

	err := f.builder.Build(ctx, &item)
	addSecrets(&t, r.Secrets)
	return &t, err
}

// addSecrets adds secrets to t.SecretEnv, skipping any variable that t already sets.
func addSecrets(t *tasks.Task, secrets map[string]string) {
	if len(secrets) == 0 {
		return
	}

	all := maps.Clone(secrets)
	for name := range t.Env {
		delete(all, name)
	}
	maps.Copy(all, t.SecretEnv)
	t.SecretEnv = all
}

// upload sends one of a call's files to the agent. If an earlier call used the same path, it
// returns that upload without reading the file again.
func (f *files) upload(ctx context.Context, name, path string) (tasks.Content, error) {
	content, known := f.own[path]
	if known {
		return content, nil
	}

	content, err := f.linkOrCopy(ctx, name, path)
	if err != nil {
		return content, err
	}

	if content.Blob != "" {
		f.keep(content.Blob)
	}
	f.own[path] = content
	return content, nil
}

// linkOrCopy uploads the file at path. A large file that holds a serialized value is hard-linked
// instead, if possible. Other files are always copied, because the user's program may change them.
func (f *files) linkOrCopy(ctx context.Context, name, path string) (tasks.Content, error) {
	if st, err := os.Stat(path); err == nil && st.Size() >= minLinkedBytes && strings.HasPrefix(name, opaque.ArgumentPrefix) {
		if hash, size, err := f.client.PutLinkedBlob(ctx, path); err == nil {
			return tasks.Content{Blob: hash, Size: size}, nil
		}
	}
	return f.builder.UploadFile(ctx, path)
}

// forget lets the upload of a path expire.
func (f *files) forget(path string) {
	f.release(f.own[path].Blob)
	delete(f.own, path)
}

func (f *files) keep(hashes ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()

	for _, hash := range hashes {
		f.needed[hash]++
	}
}

// release undoes one call of keep. It leaves the upload on the agent, because a task that refers to
// it may not have reached the agent yet.
func (f *files) release(hash string) {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.needed[hash]--
	if f.needed[hash] <= 0 {
		delete(f.needed, hash)
	}
}

func (f *files) neededHashes() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Keys(f.needed))
}

// renew periodically touches the uploads so that the agent keeps them, until ctx ends. HasLayer has
// that effect on any upload, not only on image layers.
func (f *files) renew(ctx context.Context) {
	for wake.Wait(ctx, time.After(renewEvery)) {
		for _, hash := range f.neededHashes() {
			f.client.HasLayer(ctx, hash) // a lost upload is reported by the next call that uses it
		}

		for _, hash := range f.layers {
			if f.hasPacks {
				f.client.KeepPack(ctx, hash, "")
			} else {
				f.client.HasLayer(ctx, hash)
			}
		}
	}
}

// dropAll lets the agent remove the uploads.
func (f *files) dropAll() { transfer.DropBlobs(f.client, f.neededHashes()) }
