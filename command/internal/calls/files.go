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
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/store/blob"
)

// maxArgsBytes limits the arguments of a call, and leaves room for the rest of its task.
const maxArgsBytes = tasks.MaxValueBytes

// renewEvery is well below the time for which the agent keeps an upload that no task names.
const renewEvery = blob.Grace / 3

// files uploads the files of calls, and keeps them on the agent. Only renew may run beside another method.
type files struct {
	client  *client.Client
	builder *taskbuild.Builder
	exclude []string

	common *tasks.Task              // the part that all later calls share
	own    map[string]tasks.Content // by local path

	mu     sync.Mutex     // guards needed
	needed map[string]int // the number of uploads that later calls may name, by hash
	layers []string       // hashes of the image; constant

	hasPacks bool // the image is a snapshot; constant
}

// newFiles takes over the uploads of a sender.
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

// addSecrets adds the variables that t lacks.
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

// upload sends the file of a call to the agent, unless an earlier call has named its path.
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

// linkOrCopy shares a large value with the agent if it can. The caller may change other files.
func (f *files) linkOrCopy(ctx context.Context, name, path string) (tasks.Content, error) {
	if st, err := os.Stat(path); err == nil && st.Size() >= minLinkedBytes && strings.HasPrefix(name, opaque.PartPrefix) {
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

// release undoes one keep. It does not drop the upload, because a task that names it may still be on its way.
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

// renew makes the agent keep the uploads until ctx ends. The request for layers does that for any content.
func (f *files) renew(ctx context.Context) {
	for wake.Wait(ctx, time.After(renewEvery)) {
		for _, hash := range f.neededHashes() {
			f.client.HasLayer(ctx, hash) // the next call that names a lost upload reports it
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
