package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// requestImages resolves the image references in one request. It resolves each reference only once,
// so that all the tasks of a batch get the same digest.
type requestImages struct {
	svc      *Service
	dryRun   bool         // don't fetch layers, or require the agent to have them
	target   tasks.Target // the workers that the tasks will run on
	resolved map[string]*tasks.Image
}

type imagesKey struct{}

// withImages returns a context that carries a new requestImages. Operations that accept tasks with
// images need one.
func (svc *Service) withImages(ctx context.Context, target tasks.Target, dryRun bool) context.Context {
	return context.WithValue(ctx, imagesKey{}, &requestImages{svc: svc, target: target, dryRun: dryRun})
}

// imagesOf returns the requestImages that withImages put in ctx. If there is none, it returns one
// that can't resolve references.
func imagesOf(ctx context.Context) *requestImages {
	if images, ok := ctx.Value(imagesKey{}).(*requestImages); ok {
		return images
	}
	return &requestImages{}
}

// resolve returns the image that reference refers to, and fetches its layers into the agent's
// store.
func (ri *requestImages) resolve(ctx context.Context, reference string) (*tasks.Image, error) {
	if image := ri.resolved[reference]; image != nil {
		return image, nil
	}
	if ri.svc == nil || ri.svc.cfg.ResolveImage == nil {
		return nil, badImage(fmt.Errorf("this agent can't pull the image %.80q from a registry; hint: use scagent submit -image, or upload the layers with PUT /v1/layers and send image as an object", reference))
	}

	platforms, err := ri.svc.Platforms(ctx, ri.target)
	if err != nil {
		return nil, err
	}

	var layers api.LayerStore = layerStore{ri.svc}
	if ri.dryRun {
		layers = allLayers{layers}
	}
	image, err := platforms.Fetch(func(wanted []string) (*tasks.Image, error) {
		return ri.svc.cfg.ResolveImage(ctx, reference, wanted, layers)
	})
	if err != nil {
		return nil, badImage(err)
	}

	if ri.resolved == nil {
		ri.resolved = map[string]*tasks.Image{}
	}
	ri.resolved[reference] = image
	return image, nil
}

// maxImageErrorBytes limits the length of an image error. It is enough for the registry's message
// and the hint that follows it.
const maxImageErrorBytes = 1500

func badImage(err error) error {
	return &api.Error{Code: api.CodeImage, Message: phrase.OneLine(err.Error(), maxImageErrorBytes), Status: http.StatusBadRequest}
}

// allLayers claims to have each layer, so that a dry run fetches none.
type allLayers struct{ api.LayerStore }

func (allLayers) HasLayer(context.Context, string) (bool, error) { return true, nil }

// image resolves the image of a task if it is a reference, and checks its layers.
func (c *converter) image(t *tasks.Task) (err error) {
	if t.Image == nil {
		return nil
	}

	images := imagesOf(c.ctx)
	image := t.Image
	if len(image.Variants) == 0 {
		if err := checkBeforePull(*t); err != nil {
			return err
		}
		if image, err = images.resolve(c.ctx, image.Name); err != nil {
			return err
		}
	}

	t.Image = api.ImageSpecOf(image).Image() // a copy, because other tasks may share the layers
	for i, variant := range t.Image.Variants {
		check := c.blob
		if variant.Snapshot {
			check = c.pack
		}

		for n := range variant.Layers {
			layer := &variant.Layers[n]
			if images.dryRun && tasks.IsHash(layer.Blob) {
				layer.Size = 1
				continue
			}
			if err := check(layer, fmt.Sprintf("task.image.variants[%d].layers[%d].blob", i, n)); err != nil {
				return explainFullKeepers(err, image.Name, c.smallerSnapshot(&variant))
			}
		}
	}
	return nil
}

// explainFullKeepers rewrites the error for a layer that didn't fit on disk, so that it mentions
// the image instead of a JSON field. It blames the keepers because only they copy a layer while
// checking it.
func explainFullKeepers(err error, image, furtherRemedy string) error {
	if !errors.Is(err, blob.ErrFull) {
		return err
	}
	return fmt.Errorf("the keepers can't store the image %s: %w; hint: or store the job on this host with -keep here%s", phrase.Line(image), errors.Unwrap(err), furtherRemedy)
}

// checkBeforePull validates t with a placeholder image, so that an invalid task is rejected before
// its image is pulled.
func checkBeforePull(t tasks.Task) error {
	t.Image = placeholderImage([]string{tasks.Platform})
	return t.Validate()
}

// placeholderImage returns an image that is valid, but whose layers do not exist.
func placeholderImage(platforms []string) *tasks.Image {
	layers := []tasks.Content{{Blob: strings.Repeat("0", 64), Size: 1}}
	variants := each(platforms, func(p string) tasks.ImageVariant { return tasks.ImageVariant{Platform: p, Layers: layers} })
	return &tasks.Image{Name: "any", Variants: variants}
}

// Platforms returns the platforms of the workers that match target and can run images. If there are
// none, the task will wait for such a worker, so it returns the platforms of all members.
func (svc *Service) Platforms(ctx context.Context, target tasks.Target) (api.Platforms, error) {
	s := tasks.Submission{Target: target, Options: tasks.DefaultOptions()}
	s.Options.WaitWorkers = 0
	s.Task = tasks.Task{Kind: tasks.Command, Argv: []string{"true"}}

	// The first dry run discovers the workers' platforms. The second, with an image for all of
	// those platforms, finds the workers that match.
	known := svc.memberPlatforms()
	var matching []string
	for range 2 {
		s.Task.Image = placeholderImage(known)
		choices, err := svc.backend.DryRun(ctx, s)
		if err != nil && !errors.Is(err, tasks.ErrNoMatch) {
			return api.Platforms{}, err
		}

		matching = nil
		for _, c := range choices {
			known = withPlatform(known, c.Worker.Images)
			if c.Takes {
				matching = withPlatform(matching, c.Worker.Images)
			}
		}
	}

	if len(matching) == 0 {
		return api.Platforms{Platforms: known, Unmatched: true}, nil
	}
	return api.Platforms{Platforms: matching}, nil
}

// memberPlatforms returns the platforms of images for the architectures of this host and of the members.
func (svc *Service) memberPlatforms() []string {
	platforms := []string{"linux/" + runtime.GOARCH}
	for _, m := range svc.backend.APIMembers() {
		var facts struct{ Arch string }
		err := json.Unmarshal(m.Facts, &facts)
		if err == nil && facts.Arch != "" {
			platforms = withPlatform(platforms, "linux/"+facts.Arch)
		}
	}
	return platforms
}

// withPlatform inserts platform into a sorted list, unless it is empty or already there.
func withPlatform(platforms []string, platform string) []string {
	at, listed := slices.BinarySearch(platforms, platform)
	if listed || platform == "" {
		return platforms
	}
	return slices.Insert(platforms, at, platform)
}
