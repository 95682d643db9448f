package blob

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
	"github.com/scagent/scagent/tasks/store/listing"
)

// Suffixes of a blob's URL path for the requests of a chunked transfer. Packages chunk and listing
// define the formats.
const (
	outlinePath = "/outline" // GET: its outline; for a blob below chunk.MinBytes, its size and its data
	rangesPath  = "/ranges"  // POST: the bytes of the ranges that the request lists

	listingPath    = "/files"      // GET: its listing, see package listing
	fileChunksPath = "/filechunks" // POST: the list of chunks for each range that the request lists
)

// chunkMethods maps each URL suffix of a chunked transfer to its HTTP method.
var chunkMethods = map[string]string{
	outlinePath: http.MethodGet,
	rangesPath:  http.MethodPost,

	listingPath:    http.MethodGet,
	fileChunksPath: http.MethodPost,
}

// serveChunks implements Replica.ServeChunks.
func (s *Store) serveChunks(w http.ResponseWriter, r *http.Request, hash, ending string) {
	if chunkMethods[ending] != r.Method {
		http.Error(w, "want GET of outline or files, or POST of ranges or filechunks", http.StatusNotFound)
		return
	}

	if ending == rangesPath && r.Header.Get(uncheckedHeader) != "" {
		s.passRanges(w, r, hash)
		return
	}

	data, f, err := s.openForSending(hash)
	if errors.Is(err, ErrNotFound) || errors.Is(err, ErrCorrupt) {
		http.Error(w, "no such blob", http.StatusNotFound)
		return
	}
	if err != nil {
		http.Error(w, "the blob cannot be read", http.StatusInternalServerError)
		return
	}
	defer f.Close()

	w.Header().Set("Content-Type", "application/octet-stream")
	switch ending {
	case outlinePath:
		serveOutline(w, data)
	case listingPath:
		serveWhenDone(w, func() []byte { return listing.Encode(r.Context(), data) })
	case fileChunksPath:
		serveChunksOfFiles(w, r, data)
	case rangesPath:
		if e := s.lookup(hash); e != nil && e.staged {
			s.announceSum(w, e, true) // without it, the receiver asks with HEAD
		}
		serveRanges(w, r, data)
	}
}

// openForSending opens a blob or a tree without repairing it.
func (s *Store) openForSending(name string) (*io.SectionReader, io.Closer, error) {
	if filetree.IsTreeName(name) {
		t, err := s.openTree(name, s.opener(trustOfSender))
		if err != nil {
			return nil, nil, err
		}
		return t.SectionReader, t, nil
	}

	f, e, err := s.open(name, trustOfSender)
	if err != nil {
		return nil, nil, err
	}
	return io.NewSectionReader(f, 0, e.size), f, nil
}

// The functions below ignore write errors, which mean that the client is gone. The client notices a
// short body.

func serveOutline(w http.ResponseWriter, data *io.SectionReader) {
	if data.Size() < chunk.MinBytes {
		w.Write(chunk.AppendSize(nil, data.Size()))
		io.Copy(w, data)
		return
	}

	o, err := chunk.NewOutline(data)
	if err != nil {
		http.Error(w, "the blob cannot be read", http.StatusInternalServerError)
		return
	}
	w.Write(o.Encode())
}

// readRanges reads the ranges from a request's body. If they are invalid, it sends the error
// response and returns false.
func readRanges(w http.ResponseWriter, r *http.Request, blobSize int64) (ranges []chunk.Range, ok bool) {
	// On a slow link, many ranges can take longer than the server allows for other requests.
	control := http.NewResponseController(w)
	control.SetReadDeadline(time.Now().Add(fetchIdle))
	ranges, err := chunk.ReadRanges(r.Body, blobSize)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return nil, false
	}
	control.SetReadDeadline(time.Time{})
	return ranges, true
}

// acceptRanges reads the ranges from a request with readRanges, and sets the response's
// Content-Length to their total size.
func acceptRanges(w http.ResponseWriter, r *http.Request, blobSize int64) (ranges []chunk.Range, ok bool) {
	if ranges, ok = readRanges(w, r, blobSize); !ok {
		return nil, false
	}

	var size int64
	for _, r := range ranges {
		size += r.Size
	}
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	return ranges, true
}

func serveRanges(w http.ResponseWriter, r *http.Request, data *io.SectionReader) {
	ranges, ok := acceptRanges(w, r, data.Size())
	if !ok {
		return
	}

	// Ranges can be tiny, and only large writes compress well.
	from := chunk.Extract(data, ranges)
	for err := error(nil); err == nil; {
		var b []byte
		b, err = readPiece(from, pieceBytes)
		if _, failed := w.Write(b); failed != nil {
			err = failed
		}
		pieces.Put(&b)
	}
}

// serveChunksOfFiles sends a list of chunks for each range that the request lists.
func serveChunksOfFiles(w http.ResponseWriter, r *http.Request, data *io.SectionReader) {
	files, ok := readRanges(w, r, data.Size())
	if !ok {
		return
	}

	serveWhenDone(w, func() (lists []byte) {
		for _, f := range files {
			chunks, err := chunk.Cut(r.Context(), io.NewSectionReader(data, f.At, f.Size), chunk.GrainFor(f.Size))
			if err != nil {
				break
			}
			lists = append(lists, chunk.EncodeList(chunks)...)
		}
		return lists
	})
}

// serveWhenDone sends the result of compute, which must end with the request. Meanwhile it sends
// padding, so that the client doesn't time out.
func serveWhenDone(w http.ResponseWriter, compute func() []byte) {
	done := make(chan []byte)
	go func() { done <- compute() }()

	for {
		select {
		case encoded := <-done:
			w.Write(encoded)
			return
		case <-time.After(fetchIdle / 6):
			io.WriteString(w, chunk.Padding)
			http.NewResponseController(w).Flush()
		}
	}
}
