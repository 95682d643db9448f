package blob

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/scagent/scagent/tasks/store/chunk"
)

// Endings of the URL path of a blob, for a transfer by chunks. Package chunk has the formats.
const (
	outlinePath = "/outline" // GET: its outline; for a blob below chunk.MinBytes, its size and its data
	chunksPath  = "/chunks"  // GET: the list of its chunks
	rangesPath  = "/ranges"  // POST: the bytes of the ranges that the request lists
)

const (
	// paddingInterval is the time between two signs of life while a blob is being cut.
	paddingInterval = fetchIdle / 6
	// listTime is how long a list of chunks stays in memory, for further receivers.
	listTime = 10 * time.Second
)

// chunkMethods has the method for each ending.
var chunkMethods = map[string]string{
	outlinePath: http.MethodGet,
	chunksPath:  http.MethodGet,
	rangesPath:  http.MethodPost,
}

// ServeChunks answers a request of a transfer by chunks. The ending is the part of the URL path after the hash. The
// caller chooses whether to compress the answer. A damaged blob counts as missing, and is not repaired.
func (s *Store) ServeChunks(w http.ResponseWriter, r *http.Request, hash, ending string) {
	if chunkMethods[ending] != r.Method {
		http.Error(w, "want GET of outline or chunks, or POST of ranges", http.StatusNotFound)
		return
	}

	if ending == rangesPath && r.Header.Get(uncheckedHeader) != "" {
		s.passRanges(w, r, hash)
		return
	}

	f, e, err := s.open(hash, trustOfSender)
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
	data := io.NewSectionReader(f, 0, e.size)
	switch ending {
	case outlinePath:
		serveOutline(w, data)
	case chunksPath:
		serveList(w, r, s.listOf(hash))
	case rangesPath:
		serveRanges(w, r, data)
	}
}

// The functions below ignore errors of writing, which mean that the client is gone. The client notices a short body.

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

func serveList(w http.ResponseWriter, r *http.Request, l *chunkList) {
	for {
		select {
		case <-l.done:
			w.Write(l.encoded)
			return
		case <-r.Context().Done():
			return
		case <-time.After(paddingInterval):
			io.WriteString(w, chunk.Padding)
			http.NewResponseController(w).Flush()
		}
	}
}

// acceptRanges reads the ranges of a request, and sets the length of the answer. It answers a bad request itself.
func acceptRanges(w http.ResponseWriter, r *http.Request, blobSize int64) (ranges []chunk.Range, ok bool) {
	// On a slow link, many ranges can take longer than the server allows for other requests.
	control := http.NewResponseController(w)
	control.SetReadDeadline(time.Now().Add(fetchIdle))
	ranges, err := chunk.ReadRanges(r.Body, blobSize)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return nil, false
	}
	control.SetReadDeadline(time.Time{})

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

// chunkList is the list of the chunks of a blob, which all receivers share.
type chunkList struct {
	done    chan struct{} // closed when encoded is set
	encoded []byte        // empty after an error
}

// listOf returns the list of a blob, and starts to compute it if needed.
func (s *Store) listOf(hash string) *chunkList {
	l := &chunkList{done: make(chan struct{})}
	if other, exists := s.lists.LoadOrStore(hash, l); exists {
		return other.(*chunkList)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed() {
		close(l.done)
		return l
	}

	s.wg.Go(func() {
		l.encoded = s.cut(hash)
		close(l.done)
		time.AfterFunc(listTime, func() { s.lists.Delete(hash) })
	})
	return l
}

// cut returns the encoded list of a blob. After an error it returns nothing, and the receivers ask for the whole blob.
func (s *Store) cut(hash string) []byte {
	f, e, err := s.open(hash, trustOfSender)
	if err != nil {
		return nil
	}
	defer f.Close()

	chunks, err := chunk.Cut(s.ctx, io.NewSectionReader(f, 0, e.size), chunk.GrainFor(e.size))
	if err != nil {
		return nil
	}
	return chunk.EncodeList(chunks)
}
