package workdir

import (
	"context"
	"io"
	"path"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/tasks"
)

const (
	// maxOpenings is how many parts of a project are downloaded at once. After a build, each part
	// needs a few round trips but few bytes.
	maxOpenings = 8

	// firstOpenings is used instead of maxOpenings for a project that is new to the worker. Its
	// parts are large, and would all finish late if they shared the network link. The second
	// download keeps the link busy while the first is starting or finishing.
	firstOpenings = 2

	// aheadDelay is how long downloading must have taken before the parts are unpacked one by one
	// as they arrive.
	aheadDelay = 300 * time.Millisecond
)

// sentTrees tracks the download of an attempt's packed trees: first the parts of its project,
// then its other trees, and last the project's loose files.
type sentTrees struct {
	contents   []*tasks.Content
	held       []io.ReadCloser
	hasArrived []atomic.Bool
	openings   int
	arrived    chan struct{} // signals that another tree has been downloaded
}

// holdSentTrees downloads an attempt's trees, and keeps them in the cache until release is called.
// They are needed again when the attempt ends, and the master may be unreachable by then.
//
// If useFirst isn't nil and the download is slow, useFirst is called with the number of leading
// trees that are complete whenever that number has grown, as long as some trees are still missing.
// It isn't called again after it returns an error.
func holdSentTrees(ctx context.Context, a *tasks.Attempt, openings int, useFirst func(count int) error) (release func(), err error) {
	s := &sentTrees{contents: partsOf(a.Task), openings: openings, arrived: make(chan struct{}, 1)}
	for _, layer := range sentLayers(a.Task) {
		if layer.Tree != nil {
			s.contents = append(s.contents, layer.Tree)
		}
	}
	for _, in := range looseFilesOf(a.Task) {
		s.contents = append(s.contents, &in.Content)
	}
	s.held = make([]io.ReadCloser, len(s.contents))
	s.hasArrived = make([]atomic.Bool, len(s.contents))

	if useFirst == nil {
		err = s.open(ctx, a)
	} else {
		err = s.openAndReport(ctx, a, useFirst)
	}

	if err != nil {
		s.release()
		return nil, err
	}
	return s.release, nil
}

func (s *sentTrees) open(ctx context.Context, a *tasks.Attempt) error {
	var openings errgroup.Group
	var hasFailed atomic.Bool
	openings.SetLimit(s.openings)

	for i := 0; i < len(s.contents) && !hasFailed.Load(); i++ {
		openings.Go(func() (err error) {
			if s.held[i], err = openContent(ctx, a, s.contents[i], projectContents); err != nil {
				hasFailed.Store(true)
				return err
			}

			label(s.held[i], "a part of "+path.Base(a.Task.Project.Path))
			s.hasArrived[i].Store(true)
			select {
			case s.arrived <- struct{}{}:
			default:
			}
			return nil
		})
	}
	return openings.Wait()
}

func (s *sentTrees) openAndReport(ctx context.Context, a *tasks.Attempt, useFirst func(count int) error) error {
	opened := make(chan error, 1)
	go func() { opened <- s.open(ctx, a) }()

	select {
	case err := <-opened:
		return err
	case <-time.After(aheadDelay):
	}

	for reported := 0; ; {
		select {
		case err := <-opened:
			return err
		case <-s.arrived:
		}

		count := s.leadingArrivals()
		if count == reported || count == len(s.contents) {
			continue
		}
		reported = count

		if err := useFirst(count); err != nil { // if the error persists, the attempt itself will report it
			return <-opened
		}
	}
}

func (s *sentTrees) leadingArrivals() (count int) {
	for count < len(s.hasArrived) && s.hasArrived[count].Load() {
		count++
	}
	return count
}

func (s *sentTrees) release() {
	for _, content := range s.held {
		if content != nil {
			content.Close()
		}
	}
}
