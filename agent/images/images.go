// Package images lets a Go program run tasks in container images. It is separate from package
// agent, so that programs that don't use images don't link a registry client.
//
//	job, err := a.Jobs().Submit(ctx, agent.JobSpec{Task: task, Image: images.Named("python:3.12")})
package images

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/image"
	"github.com/scagent/scagent/tasks"
)

// Named identifies an image in the same way as scagent submit -image: by a registry reference, the
// path of a docker save archive, or a directory with an OCI layout. Registries are accessed with
// the credentials from docker login or podman login.
//
// Named("mine") is a snapshot of the programs of this host, which must run Linux.
type Named string

// Fetch implements agent.ImageSource.
func (n Named) Fetch(ctx context.Context, platforms []string, to api.LayerStore) (*tasks.Image, error) {
	source, err := image.Parse(string(n))
	if err != nil {
		return nil, err
	}
	return source.Fetch(ctx, platforms, to)
}

// Resolve fetches an image from a registry. Assign it to agent.Config.ResolveImage to let clients
// of the program's HTTP API use images too. It uses no credentials and never opens image files.
func Resolve(ctx context.Context, reference string, platforms []string, to api.LayerStore) (*tasks.Image, error) {
	return image.Resolve(ctx, reference, platforms, to)
}
