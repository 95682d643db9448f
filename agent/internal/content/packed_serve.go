package content

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/catalog"
)

// keepAliveInterval is how often a response sends an empty packedLine while this node is still
// downloading a requested file.
const keepAliveInterval = 5 * time.Second

// servePacked handles a packedRequest. As with any blob, knowing the hash of a pack or file is
// enough to read it.
func (s *Store) servePacked(w http.ResponseWriter, r *http.Request) {
	var req packedRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxPackedLineBytes)).Decode(&req); err != nil || len(req.Files) > maxPackedFiles {
		http.Error(w, "expected a JSON list of files", http.StatusBadRequest)
		return
	}

	rc := http.NewResponseController(w)
	rc.SetWriteDeadline(time.Time{}) // a file may be large, or still downloading
	w.Header().Set("Content-Type", "application/octet-stream")

	a := &packedAnswer{s: s, req: &req, refer: s.referrer(r, &req), to: bufio.NewWriterSize(w, 64<<10), flush: rc.Flush}
	if err := a.write(r.Context()); err != nil {
		panic(http.ErrAbortHandler)
	}
}

// referrer returns a function that picks another node from which the sender of r can get a file.
// The function returns "" if there is none.
func (s *Store) referrer(r *http.Request, req *packedRequest) func(catalog.Packed) string {
	m, isKnown := s.Sender(r)
	if !isKnown || !req.MayRefer {
		return neverRefer
	}

	supplies := func(node string) bool {
		other, isListed := s.Member(node)
		return isListed && canSupply(&other)
	}
	return func(file catalog.Packed) string {
		return s.askers.refer(file, asker{m.ID, sourceAddr(r)}, !m.Closed && !m.Relayed, supplies)
	}
}

func neverRefer(catalog.Packed) string { return "" }

// packedAnswer is the answer to one request.
type packedAnswer struct {
	s     *Store
	req   *packedRequest
	refer func(catalog.Packed) string

	to    *bufio.Writer
	flush func() error // flushes the underlying HTTP response
}

func (a *packedAnswer) write(ctx context.Context) error {
	if err := a.writeHints(); err != nil {
		return err
	}

	// Send the files that we are still downloading last. They then don't delay the others, so
	// workers can't end up waiting for each other in a cycle.
	arrived := make(chan int, len(a.req.Files))
	pending := 0
	for i, file := range a.req.Files {
		if arrival := a.s.arrivals.of(file.Hash); arrival != nil && !a.s.Blobs.Has(file.Pack) {
			pending++
			defer context.AfterFunc(arrival.ended, func() { arrived <- i })()
		} else if err := a.writeFile(i); err != nil {
			return err
		}
	}

	for ; pending > 0; pending-- {
		i, err := a.awaitArrival(ctx, arrived)
		if err != nil {
			return err
		}
		if err := a.writeFile(i); err != nil {
			return err
		}
	}
	return a.to.Flush()
}

func (a *packedAnswer) writeHints() error {
	isOfMaster := len(a.req.Files) > 0 && a.s.Blobs.Has(a.req.Files[0].Pack)
	if a.req.Job == "" || len(a.req.Job) > 200 || !isOfMaster {
		return nil
	}
	return writeLine(a.to, packedLine{Hints: a.s.askers.exchange(a.req.Job, a.req.Files, a.req.Hints)})
}

func (a *packedAnswer) awaitArrival(ctx context.Context, arrived <-chan int) (file int, err error) {
	for {
		if err := a.to.Flush(); err != nil {
			return 0, err
		}
		if err := a.flush(); err != nil {
			return 0, err
		}

		select {
		case file = <-arrived:
			return file, nil
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(keepAliveInterval):
			writeLine(a.to, packedLine{}) // the next Flush returns any error
		}
	}
}

// writeFile sends a file from its pack or else from the cache.
func (a *packedAnswer) writeFile(i int) error {
	file := a.req.Files[i]

	if pack := a.openPack(file); pack != nil {
		defer pack.Close()
		if node := a.refer(file); node != "" {
			return writeLine(a.to, packedLine{File: i, Form: asElsewhere, Node: node})
		}
		return a.writeBytes(packedLine{File: i, Form: asFrame}, io.NewSectionReader(pack, file.At, file.Stored))
	}

	if f, size, err := a.s.Blobs.Images.OpenPack(file.Hash); err == nil {
		defer f.Close()
		if size == file.Size {
			return a.writeBytes(packedLine{File: i, Form: asPlain}, io.NewSectionReader(f, 0, size))
		}
	}
	return writeLine(a.to, packedLine{File: i, Form: asMissing})
}

// openPack opens the pack that contains file. It returns nil if this node doesn't have the pack, or
// if the file's position is outside it.
func (a *packedAnswer) openPack(file catalog.Packed) *os.File {
	if !tasks.IsHash(file.Pack) {
		return nil
	}

	open := a.s.Blobs.Images.OpenPack
	if a.req.Check {
		open = a.s.Blobs.Get // it repairs or removes a damaged pack
	}

	pack, size, err := open(file.Pack)
	if err != nil {
		return nil
	}
	if file.At < 0 || file.Stored <= 0 || file.Stored > size-file.At {
		pack.Close()
		return nil
	}
	return pack
}

func (a *packedAnswer) writeBytes(line packedLine, data *io.SectionReader) error {
	if err := writeLine(a.to, line); err != nil {
		return err
	}

	_, err := io.CopyN(a.to, data, data.Size())
	return err
}
